# Put your own values on the right-hand side of each line. Then run this once on your copy of the files:
#   sed -i -f site.sed haproxy.cfg cluster.pcs.sh cluster.crm
# The password is set separately, in the file `auth`.
s/192\.0\.2\.10/192.0.2.10/g
s/cidr_netmask=24/cidr_netmask=24/g
