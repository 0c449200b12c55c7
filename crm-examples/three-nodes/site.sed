# Put your own values on the right-hand side of each line. Then run this once on your copy of the files:
#   sed -i -f site.sed redis.conf haproxy.cfg cluster.pcs.sh cluster.crm
# The passwords are set separately, in the files `auth` and `admin-auth`.

# The virtual IP and its prefix length
s/192\.0\.2\.10\b/192.0.2.10/g
s/cidr_netmask=24/cidr_netmask=24/g

# The addresses of the three servers
s/192\.0\.2\.11\b/192.0.2.11/g
s/192\.0\.2\.12\b/192.0.2.12/g
s/192\.0\.2\.13\b/192.0.2.13/g
