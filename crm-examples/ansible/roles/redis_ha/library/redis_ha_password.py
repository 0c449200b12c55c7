# SPDX-License-Identifier: GPL-2.0-or-later
"""Performs one step of a password change on this node. See tasks/password.yml for their order.

Each step compares the node with the inventory, and changes the files before the running programs.
A program that restarts at any moment therefore comes back in the same state or in the next one.

Until a password is known to be rejected, /etc/redis-ha/auth lists it in a comment. That is how the
last run can test a password that the inventory no longer has.
"""

import glob
import hashlib
import os
import pwd
import re
import socket
import ssl
import stat
import time
from contextlib import ExitStack, contextmanager
from xml.etree import ElementTree

from ansible.module_utils.basic import AnsibleModule

AUTH_FILE = "/etc/redis-ha/auth"
OTHER_PASSWORD = "# other-password "
RUN_DIR = "/run/redis-ha"
DEFAULT_RULES = ["on", "~*", "&*", "+@all"]
CREDENTIALS = {"requirepass", "masterauth", "primaryauth", "user default"}
HAPROXY_WRITE_PORT, SENTINEL_PORT = 6380, 26379
WAIT_S, REPLY_S, FILE_MAX, INCLUDE_DEPTH = 120, 5, 16 << 20, 16
TOKEN = re.compile(r'''"(?:\\.|[^"\\])*"|'(?:\\'|[^'])*'|\S+''')


class Refusal(Exception):
    """The operator has to act. The message contains no secret."""


class NotYet(Exception):
    """A program is not in the expected state, but may get there. The message contains no secret."""


def digest(text):
    return hashlib.sha256(text.encode("utf-8", "surrogateescape")).hexdigest()


# ---- Files ----

def read(path):
    """Returns the text of a regular file, or "" if it does not exist."""
    try:
        with open(os.open(path, os.O_RDONLY | os.O_NONBLOCK | os.O_NOCTTY), "rb") as file:
            if not stat.S_ISREG(os.fstat(file.fileno()).st_mode):
                raise Refusal(f"{path} is not a regular file.")
            return file.read(FILE_MAX).decode("utf-8", "surrogateescape")
    except FileNotFoundError:
        return ""


def replace(path, text):
    """Replaces a file atomically and durably, with the same owner. It follows no link to a file."""
    with ExitStack() as stack:
        directory = os.open(os.path.dirname(path), os.O_RDONLY | os.O_DIRECTORY)
        stack.callback(os.close, directory)
        name = os.path.basename(path)
        old = os.stat(name, dir_fd=directory, follow_symlinks=False)
        if not stat.S_ISREG(old.st_mode):
            raise Refusal(f"{path} is not a regular file.")
        new = f".{name}.ansible"
        if new in os.listdir(directory):
            os.unlink(new, dir_fd=directory)
        with open(os.open(new, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600, dir_fd=directory), "wb") as file:
            file.write(text.encode("utf-8", "surrogateescape"))
            file.flush()
            os.fchown(file.fileno(), old.st_uid, old.st_gid)
            os.fchmod(file.fileno(), old.st_mode & 0o664)
            os.fsync(file.fileno())
        os.rename(new, name, src_dir_fd=directory, dst_dir_fd=directory)
        os.fsync(directory)


@contextmanager
def acting_as(user):
    """The Redis user can replace redis.conf, so root must not read that file or any that it names."""
    groups, group = os.getgroups(), os.getegid()
    os.initgroups(user.pw_name, user.pw_gid)
    os.setegid(user.pw_gid)
    os.seteuid(user.pw_uid)
    try:
        yield
    finally:
        os.seteuid(0)
        os.setegid(group)
        os.setgroups(groups)


def stamps_are_current(text):
    """Returns true if the files that an agent has recorded as "PATH INODE MTIME SIZE" are unchanged."""
    for path, stamp in re.findall(r"(?m)^(/.*) (\d+ \d+\.\d+ \d+)$", text):
        now = os.stat(path)
        if stamp != f"{now.st_ino} {now.st_mtime_ns // 10**9}.{now.st_mtime_ns % 10**9:09} {now.st_size}":
            return False
    return True


# ---- redis.conf ----

def quote(text):
    return '"' + re.sub(r'[\\"]', r"\\\g<0>", text) + '"'


def unquote(token):
    def unescape(match):
        if len(match[1]) == 3:
            return bytes.fromhex(match[1][1:].decode())
        return {b"n": b"\n", b"r": b"\r", b"t": b"\t", b"b": b"\b", b"a": b"\a"}.get(match[1], match[1])

    if token.startswith("'"):
        return token[1:-1].replace("\\'", "'")
    if not token.startswith('"'):
        return token
    raw = re.sub(rb"\\(x[0-9a-fA-F]{2}|.)", unescape, token[1:-1].encode("utf-8", "surrogateescape"))
    return raw.decode("utf-8", "surrogateescape")


def parse_line(line):
    """Returns the directive of a line and its arguments. "user default" counts as a directive."""
    name, *arguments = [unquote(token) for token in TOKEN.findall(line)] or [""]
    if name.lower() == "user" and arguments[:1] == ["default"]:
        return "user default", arguments[1:]
    return name.lower(), arguments


class Config:
    """redis.conf. `settings` has the arguments of the last line of each directive, also from included files."""

    def __init__(self, path, user):
        self.path, self.settings, self.included = path, {}, set()
        with acting_as(user):
            self.text = read(path)
            self._parse(self.text, 0)

    def _parse(self, text, depth):
        for name, arguments in map(parse_line, text.split("\n")):
            if name == "include" and arguments and depth < INCLUDE_DEPTH:
                for path in sorted(glob.glob(arguments[0])):
                    self._parse(read(path), depth + 1)
            elif arguments:
                self.settings["masterauth" if name == "primaryauth" else name] = arguments
                self.included |= {name} if depth else set()

    def value(self, name):
        return self.settings.get(name, [""])[0]

    def accepted(self):
        """Returns the hashes of the passwords that a server would accept. A user line overrides requirepass."""
        rules = self.settings.get("user default", [">" + self.value("requirepass")])
        return {digest(rule[1:]) if rule[0] == ">" else rule[1:] for rule in rules if rule.startswith((">", "#"))}

    def with_passwords(self, own, accepted):
        """Returns the text for a server that uses the password `own`, and accepts these hashes."""
        if (self.value("requirepass"), self.value("masterauth"), self.accepted()) == (own, own, accepted):
            return self.text
        rules = [rule for rule in self.settings.get("user default", DEFAULT_RULES) if not rule.startswith((">", "#"))]
        wanted = [f"requirepass {quote(own)}", f"masterauth {quote(own)}"]
        if rules != DEFAULT_RULES or accepted != {digest(own)}:
            rules += [f"#{value}" for value in sorted(accepted)]
            wanted.append("user default " + " ".join(quote(rule) if re.search(r"""["'\s]""", rule) else rule for rule in rules))
        lines = self.text.split("\n")
        first = next(number for number, line in enumerate(lines) if parse_line(line)[0] in CREDENTIALS)
        return "\n".join(lines[:first] + wanted + [line for line in lines[first:] if parse_line(line)[0] not in CREDENTIALS])


# ---- Connections ----

class Connection:
    """A connection to Redis or Sentinel. An error reply may quote a secret, so only its code is kept."""

    def __init__(self, host, port, tls):
        self.name = f"{host} port {port}"
        self.socket = socket.create_connection((host, port), REPLY_S)
        if tls:
            self.socket = tls.wrap_socket(self.socket)
        self.stream = self.socket.makefile("rb")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stream.close()
        self.socket.close()

    def _send(self, arguments):
        parts = [argument.encode("utf-8", "surrogateescape") for argument in arguments]
        self.socket.sendall(b"*%d\r\n" % len(parts) + b"".join(b"$%d\r\n%s\r\n" % (len(part), part) for part in parts))

    def _receive(self):
        line = self.stream.readline(4096)
        if line.startswith(b"*"):
            return [self._receive() for _ in range(int(line[1:]))]
        if line.startswith(b"$"):
            return self.stream.read(int(line[1:]) + 2)[:-2].decode("utf-8", "surrogateescape") if line[1:2] != b"-" else None
        if line.startswith((b"+", b":")):
            return line[1:-2].decode(errors="replace")
        code = re.match(rb"-([A-Z]+)", line)
        raise NotYet(f"{self.name} replies {code[1].decode()}" if code else f"{self.name} does not respond")

    def call(self, *arguments):
        self._send(arguments)
        return self._receive()

    def accepts(self, password):
        """Raises NotYet for a reply that says nothing about the password, such as that of a full server."""
        self._send(["AUTH", password])
        line = self.stream.readline(4096)
        if not line.startswith((b"+OK", b"-WRONGPASS")) and b"without any password" not in line:
            raise NotYet(f"{self.name} neither accepts nor rejects a password")
        return line.startswith(b"+OK")

    def hashes(self):
        user = self.call("ACL", "GETUSER", "default")
        return set(user[user.index("passwords") + 1])


def listening_users(port):
    rows = [line.split() for name in ("tcp", "tcp6") for line in read(f"/proc/net/{name}").splitlines()[1:]]
    return {int(row[7]) for row in rows if row[3] == "0A" and row[1].endswith(f":{port:04X}")}


def haproxy_command(path, command):
    with socket.socket(socket.AF_UNIX) as connection:
        connection.settimeout(REPLY_S)
        connection.connect(path)
        connection.sendall(command.encode() + b"\n")
        with connection.makefile("rb") as reply:
            return reply.read()


def running(agent):
    """Returns the run directories of an agent's resources that are started on this node."""
    return [os.path.dirname(path) for path in glob.glob(f"{RUN_DIR}/{agent}/*/process")]


# ---- The steps ----

class Node:
    """This node's files and programs. Each step is repeated for as long as it raises NotYet."""

    def __init__(self, module):
        self.module, self.params = module, module.params
        self.password = self.params["password"]
        self.valid = [value for value in (self.password, self.params["old_password"]) if value]
        self.valid_hashes = set(map(digest, self.valid))
        self.changes = set()

    def load(self):
        self.auth_text = read(AUTH_FILE)
        self.auth = dict(re.findall(r"(?m)^[ \t]*(\w+)[ \t]+([^\r\n]+)", self.auth_text))
        self.others = re.findall(f"(?m)^{OTHER_PASSWORD}(.+)", self.auth_text)
        self.known = list(dict.fromkeys([*self.valid, self.auth.get("password", ""), *self.others]))

    def load_server(self):
        self.load()
        _, output, _ = self.module.run_command(["timeout", "30", "cibadmin", "--query", "--scope", "resources"])
        if not output:
            raise NotYet("Pacemaker does not respond")
        self.resources = {"redis": {}, "sentinel": {}, "haproxy": {}}
        for primitive in ElementTree.fromstring(output).iterfind(".//primitive[@provider='redis-ha']"):
            self.resources.setdefault(primitive.get("type"), {})[primitive.get("id")] = {
                pair.get("name"): pair.get("value") for pair in primitive.iterfind("instance_attributes/nvpair")}
        self.resource, self.parameters = next(iter(self.resources["redis"].items()))
        self.user = pwd.getpwnam(self.params["user"])
        self.config = Config(self.params["config"], self.user)

    def change(self, what):
        """Records a change. Returns true if it is to be made."""
        self.changes.add(what)
        return not self.module.check_mode

    def write_auth(self, own, others):
        others = [value for value in others if value != own]
        if (self.auth["password"], set(self.others)) == (own, set(others)) or not self.change(AUTH_FILE):
            return
        kept = [line for line in self.auth_text.splitlines() if not re.match(rf"\s*password\s|{OTHER_PASSWORD}", line)]
        replace(AUTH_FILE, "\n".join([*kept, *(OTHER_PASSWORD + value for value in others), f"password {own}", ""]))

    def write_config(self, own, accepted):
        text = self.config.with_passwords(own, accepted)
        if text == self.config.text or not self.change(self.config.path):
            return
        replace(self.config.path, text)
        # This change needs no restart, but another one that is still pending does.
        checksums = read(self.params["checksum_file"])
        if digest(self.config.text) in checksums:
            replace(self.params["checksum_file"], checksums.replace(digest(self.config.text), digest(text)))

    def tls_context(self):
        """Returns None unless the server uses TLS. Like the agents, this verifies the CA, but no host name."""
        if not os.path.exists(f"{RUN_DIR}/redis/{self.resource}/tls"):
            return None
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname = False
        context.verify_flags &= ~ssl.VERIFY_X509_STRICT
        value, parameters = self.config.value, self.parameters
        prefix = "tls-client" if value("tls-client-cert-file") else "tls"
        if "tls_ca_file" in parameters:
            context.load_verify_locations(parameters["tls_ca_file"])
        if "tls_cert_file" in parameters:
            context.load_cert_chain(parameters["tls_cert_file"], parameters.get("tls_key_file"), "")
        with acting_as(self.user):
            if "tls_ca_file" not in parameters:
                context.load_verify_locations(value("tls-ca-cert-file") or None, value("tls-ca-cert-dir") or None)
            if "tls_cert_file" not in parameters:
                context.load_cert_chain(value(f"{prefix}-cert-file"), value(f"{prefix}-key-file"),
                                        value(f"{prefix}-key-file-pass"))
        return context

    def endpoint(self):
        fields = read(f"{RUN_DIR}/redis/{self.resource}/endpoint").split()
        if not fields:
            raise NotYet("Redis is not running")
        return fields[0], int(fields[1])

    @contextmanager
    def server(self):
        """Yields an authenticated connection. Any user could listen on the port of a server that is down."""
        host, port = self.endpoint()
        with Connection(host, port, self.tls_context()) as server:
            if listening_users(port) - {0} != {self.user.pw_uid} - {0}:
                raise NotYet(f"port {port} does not belong to Redis")
            if not any(server.accepts(value) for value in [self.auth["password"], *self.known]):
                raise Refusal(f"Redis accepts none of the passwords in the inventory and in {AUTH_FILE}.")
            yield server

    def plan(self):
        """Refuses what the other steps could not complete. Returns true if they have work to do."""
        self.load()
        if any(re.search(r"^\s|\s$|[\x00-\x1f]", value) for value in self.valid):
            raise Refusal("A password must not begin or end with a space, or contain a control character.")
        if not self.password and (self.valid or self.others):
            raise Refusal("redis_ha_password is empty; expected the new password, until the old one has been removed.")
        if not self.password or not self.params["config"]:
            return False
        if self.auth.get("password") not in self.valid:
            raise Refusal(f"redis_ha_password differs from the password in {AUTH_FILE}, and clients would be locked "
                          "out. To change it, also set redis_ha_old_password to the password in that file.")
        if len(self.known) == 1:
            return False
        self.load_server()
        obstacle = self.find_obstacle()
        if obstacle:
            raise Refusal(f"The role cannot change the password, because {obstacle}. See docs/how-to/passwords.md.")
        return True

    def find_obstacle(self):
        config, known = self.config, set(map(digest, self.known))
        users = [*self.resources["redis"].values(), *self.resources["sentinel"].values()]
        if len(self.resources["redis"]) > 1:
            return "several Redis resources may share it"
        if any(parameters.get("auth_file", AUTH_FILE) != AUTH_FILE for parameters in users):
            return f"a resource has an auth_file other than {AUTH_FILE}"
        if config.settings.keys() & {"aclfile", "masteruser", "primaryuser"} or "username" in self.auth:
            return "the cluster has an ACL file or ACL users of its own"
        if any(value in self.known for key, value in self.auth.items() if key != "password"):
            return f"another line of {AUTH_FILE} has the same password"
        if config.included & CREDENTIALS or os.path.islink(config.path):
            return f"it is not in {config.path} itself"
        if not {config.value("requirepass"), config.value("masterauth")} <= set(self.valid):
            return f"requirepass or masterauth in {config.path} is not a password of the inventory"
        if not config.accepted() or config.accepted() - known or not known.issuperset(self.running_hashes()):
            return "the default user has a password that the inventory does not name"
        for parameters in self.resources["haproxy"].values():
            path = parameters.get("config", "/etc/haproxy/haproxy.cfg")
            text = "".join(map(read, glob.glob(f"{path}/*.cfg") if os.path.isdir(path) else [path]))
            if "AUTH" in text and f"map({AUTH_FILE})" not in text:
                return f"{path} does not read it from {AUTH_FILE}"
        return None

    def running_hashes(self):
        """A server that is down has none. That must not stop a run which may repair it."""
        try:
            with self.server() as server:
                return server.hashes()
        except (NotYet, OSError):
            return set()

    def accept(self):
        """Makes the server accept the inventory's passwords, in addition to those that it has."""
        self.write_auth(self.auth["password"], self.known)
        self.write_config(self.config.value("requirepass"), self.config.accepted() | self.valid_hashes)
        if not self.params["has_server"]:
            return
        with self.server() as server:
            missing = self.valid_hashes - server.hashes()
            if missing and self.change("Redis"):
                server.call("ACL", "SETUSER", "default", *(f"#{value}" for value in missing))

    def use(self):
        """Makes everything on this node authenticate with the new password."""
        self.write_auth(self.password, self.known)
        self.write_config(self.password, self.config.accepted())
        if self.params["has_server"]:
            with self.server() as server:
                if server.call("CONFIG", "GET", "masterauth")[1] != self.password and self.change("Redis"):
                    server.call("CONFIG", "SET", "masterauth", self.password)
        for directory in running("haproxy"):
            self.update_haproxy(f"{directory}/stats.sock")
        if self.module.check_mode:
            return
        # The monitors pass the password on, and record the files that they took it from.
        for agent, record, program in (("redis", "credentials", "redis-watch"), ("sentinel", "told", "Sentinel")):
            if not all(stamps_are_current(read(f"{directory}/{record}")) for directory in running(agent)):
                raise NotYet(f"{program} still has the old password, because its resource is not monitored")

    def update_haproxy(self, path):
        """Sets the variable that a start reads from the file. Pacemaker 2.1 may turn a reload into a restart."""
        query, password = "get var proc.password", self.password.encode()
        expected = b"value=<%s>" % re.sub(rb"[^ -~]", b".", password)
        shown = haproxy_command(path, query)
        if b"value=<" not in shown:
            return
        if expected not in shown:
            self.change("HAProxy")
        if self.module.check_mode:
            return
        # HAProxy shows only ASCII characters, so the variable is set even if it looks the same.
        encoded = "".join(f"%{byte:02x}" for byte in password)
        haproxy_command(path, f"experimental-mode on; set var proc.password str({encoded}),url_dec")
        if expected not in haproxy_command(path, query):
            raise NotYet("HAProxy does not take the new password")

    def retire(self):
        """Removes the passwords that the inventory no longer has. Existing connections stay open."""
        self.write_config(self.password, self.valid_hashes)
        if not self.params["has_server"]:
            return
        with self.server() as server:
            # CONFIG REWRITE would save this setting. Changing it replaces all passwords of the user.
            is_stale = server.call("CONFIG", "GET", "requirepass")[1] != self.password
            if (is_stale or server.hashes() != self.valid_hashes) and self.change("Redis"):
                server.call("MULTI")
                server.call("CONFIG", "SET", "requirepass", self.password)
                server.call("ACL", "SETUSER", "default", "resetpass", *(f"#{value}" for value in self.valid_hashes))
                server.call("EXEC")

    def verify(self):
        """Tries every password as a client would, and then forgets those that are rejected."""
        retired = [value for value in self.known if value not in self.valid]
        if self.params["has_server"]:
            host, port = self.endpoint()
            with self.server() as server:
                self.expect(server, self.valid, retired)
            has_proxy = any(b"value=<" in haproxy_command(f"{directory}/stats.sock", "get var proc.password")
                            for directory in running("haproxy"))
            with Connection(self.params["vip"], HAPROXY_WRITE_PORT if has_proxy else port, self.tls_context()) as vip:
                self.expect(vip, self.valid, retired)
            for directory in running("sentinel"):
                parameters = self.resources["sentinel"].get(os.path.basename(directory), {})
                with Connection(host, int(parameters.get("port", SENTINEL_PORT)), self.tls_context()) as sentinel:
                    self.expect(sentinel, [], retired)
        self.write_auth(self.password, self.valid)

    @staticmethod
    def expect(connection, valid, retired):
        if any(map(connection.accepts, retired)):
            raise NotYet(f"{connection.name} still accepts the old password")
        if not all(map(connection.accepts, valid)):
            raise NotYet(f"{connection.name} rejects a password of the inventory")

    def run(self, step):
        """Returns the result of the step, after waiting for a server that is starting or failing over."""
        deadline = time.monotonic() + WAIT_S
        while True:
            try:
                if step != "plan":
                    self.load_server()
                return getattr(self, step)()
            except (NotYet, OSError) as problem:
                if time.monotonic() >= deadline:
                    raise Refusal(f"The password change is incomplete: {problem}. Fix that, and run the playbook "
                                  "again. See `redis-ha status`.") from None
                time.sleep(0.5)


def main():
    module = AnsibleModule(supports_check_mode=True, argument_spec={
        "step": {"required": True, "choices": ["plan", "accept", "use", "retire", "verify"]},
        "password": {"default": "", "no_log": True},
        "old_password": {"default": "", "no_log": True},
        "config": {"default": ""},  # This is empty if the node has no Redis resource yet.
        "user": {},
        "has_server": {"type": "bool"},
        "vip": {},
        "checksum_file": {},
    })
    node = Node(module)
    try:
        is_pending = node.run(module.params["step"])
    except Refusal as refusal:
        module.fail_json(msg=str(refusal), changed=bool(node.changes))
    module.exit_json(changed=bool(node.changes), updated=sorted(node.changes), is_pending=bool(is_pending))


if __name__ == "__main__":
    main()
