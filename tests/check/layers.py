# SPDX-License-Identifier: GPL-2.0-or-later
"""Checks the layering of the C code.

Each directory of lib/ and agents/ has a README.md whose last line, `Uses:`, lists the directories
whose headers it may include.
"""

import re

import source

# (library, pattern of its headers, the only places that may include them)
HEADERS = (
    ("hiredis", r"(hiredis/.*|hiredis\.h|sds\.h|async\.h)$", ("lib/redis",)),
    ("OpenSSL", r"openssl/", ("lib/redis", "lib/base/hmac")),
    ("libevent", r"event2/", ("agents/redis/gate", "lib/loop/loop")),
    ("Jansson", r"jansson\.h$", ("agents/cli/render",)),
    ("libseccomp", r"seccomp\.h$", ("lib/process/sandbox",)),
    ("libqb", r"qb/", ("agents/redis/watch/blackbox/blackbox",)),
    ("corosync", r"corosync/", ("lib/corosync",)),
    ("Pacemaker", r"(crm/|pacemaker/)", ("lib/pacemaker",)),
    ("libxml2", r"libxml/", ("lib/pacemaker",)),
)

# (purpose, pattern of the calls, the only places that may make them). The log module reads the
# cluster's HA_* logging variables.
CALLS = (
    ("starting programs", r"\b(v?fork|exec[lv]p?e?|execvpe|fexecve|clone3?|posix_spawnp?)\s*\(", ("lib/process",)),
    ("reading the environment", r"\b(secure_)?getenv\s*\(", ("lib/ocf", "lib/base/log")),
    ("a shell", r"\b(system|popen|wordexp)\s*\(", ()),
    ("a conversion that turns garbage into 0", r"\bato(i|ll?|f)\s*\(", ()),
)


def is_in(path, places):
    return str(path.parent) in places or str(path.with_suffix("")) in places


def belongs(places):
    return f"belongs in {', '.join(places)}" if places else "must not be used"


def foreign_headers():
    for path in source.c_files("lib", "agents"):
        for number, header, is_system in source.includes(path):
            for what, pattern, places in HEADERS:
                if is_system and re.match(pattern, header) and not is_in(path, places):
                    yield f"{path}:{number}: {what} ({header}) {belongs(places)}"


def forbidden_calls():
    for path in source.c_files("lib", "agents"):
        for what, pattern, places in CALLS:
            if not is_in(path, places):
                for number, match in source.lines(path, pattern):
                    yield f"{path}:{number}: {what} ({match.group()[:-1].strip()}) {belongs(places)}"


def declared_uses():
    """Returns {directory: the directories in its `Uses:` line}."""
    uses = {}
    for path in source.files():
        if path.name == "README.md" and path.parts[0] in ("lib", "agents"):
            line = source.text(path).rstrip().splitlines()[-1]
            named = line.removeprefix("Uses: ").split(", ") if line.startswith("Uses: ") else []
            uses[str(path.parent)] = set(named) - {"nothing"}
    return uses


def directories():
    uses = declared_uses()
    used = {directory: set() for directory in uses}
    for path in source.c_files("lib", "agents"):
        here = str(path.parent)
        if here not in uses:
            yield f"{path}: {path.parent} has no README.md"
            continue
        for number, header, is_system in source.includes(path):
            there = header.rpartition("/")[0]
            if is_system or header == "config.h":
                continue
            if there != here and there not in uses[here]:
                yield f"{path}:{number}: \"{header}\": {path.parent}/README.md does not list {there or 'it'} under Uses"
            if there != here and header.endswith("private.h"):
                yield f'{path}:{number}: "{header}" is private to {there}'
            used[here].add(there)
    for directory, named in uses.items():
        for unused in sorted(named - used[directory]):
            yield f"{directory}: its README.md lists {unused} under Uses, but nothing includes it"


def level(directory):
    """Returns 0 for a general library, 1 for one that knows the agents, 2 for an agent, and 3 for redis-ha."""
    if directory.startswith("agents/cli"):
        return 3
    return 2 if directory.startswith("agents") else 1 if directory.startswith("lib/ha/") else 0


def upward_uses():
    return [
        f"{directory} must not use {used}; see lib/README.md"
        for directory, named in declared_uses().items()
        for used in sorted(named)
        if level(used) > level(directory)
    ]


def in_cycles(uses):
    """Returns the items that are part of a dependency cycle or depend on one."""
    while leaves := {item for item, used in uses.items() if not used & uses.keys()}:
        uses = {item: used for item, used in uses.items() if item not in leaves}
    return sorted(map(str, uses))


def cycles():
    left = in_cycles(declared_uses())
    return [f"dependency cycle between directories: {', '.join(left)}"] if left else []


# The functions and variables that a file exports. Except for inline functions, `nm` lists the same.
EXPORTED = re.compile(
    r"^(?!static|typedef|extern)[a-z][^\n;=(]*?\b(\w+)(?:\([^;{]*\)\n\{|(?:\[[^]\n]*\])* =)", re.MULTILINE
)
INLINE = re.compile(r"^static inline [^\n;=(]*?\b(\w+)\([^;{]*\)\n\{.*?^\}", re.MULTILINE | re.DOTALL)


def used_files(paths):
    """Returns {file: the files whose functions or variables it uses}. Headers define inline functions."""
    codes, defined_in = {}, {}
    for path in paths:
        code = source.code(path)
        names = EXPORTED.findall(code)
        if path.suffix == ".h":
            names = INLINE.findall(code)
            code = "\n".join(match.group() for match in INLINE.finditer(code))
        codes[path] = code
        defined_in |= dict.fromkeys(set(names) - {"main"}, path)
    identifier = re.compile(r"(?<![.>\w])(?<!struct )(?<!enum )[a-z]\w*")
    return {
        path: {defined_in[name] for name in identifier.findall(code) if name in defined_in} - {path}
        for path, code in codes.items()
    }


def transitive_uses(uses, start):
    """Returns everything that `start` uses, directly or indirectly."""
    found, new = set(), {start}
    while new:
        new = set().union(*(uses[item] for item in new)) - found
        found |= new
    return found


def file_cycles():
    """Finds dependency cycles between the files of a directory. A file and its header count as one."""
    directories = {}
    for path in source.c_files("lib", "agents"):
        directories.setdefault(path.parent, []).append(path)
    found = set()
    for paths in directories.values():
        uses = used_files(paths)
        closure = {path: transitive_uses(uses, path) for path in paths}
        cycles = [[other for other in paths if other in closure[path] and path in closure[other]] for path in paths]
        found |= {", ".join(map(str, cycle)) for cycle in cycles if len({path.stem for path in cycle}) > 1}
    return [f"dependency cycle between files: {cycle}" for cycle in sorted(found)]


def owners():
    """Requires each part of the protocol state to be written by a single file.

    protocol.c is exempt because it initializes the state, and so is `record`, which mirrors one
    state file.
    """
    writers = {}
    for path in source.c_files("lib"):
        written = source.code(path) if path.suffix == ".c" and "protocol" in path.parts else ""
        for part in re.findall(r"\bp->(\w+)(?:\.\w+|\[[^]]*\])*\s*(?:=(?!=)|\+\+|[-+]=)", written):
            writers.setdefault(part, set()).add(path.name)
    return [
        f"lib/ha/protocol/core/state.h: {part} is written by {', '.join(sorted(files))}"
        for part, files in writers.items()
        if part != "record" and len(files - {"protocol.c"}) > 1
    ]


def core_calls():
    """Requires the protocol's core to use nothing that is defined above it, whichever header declares that."""
    paths = [path for path in source.c_files("lib") if "protocol" in path.parts]
    return [
        f"{path} uses {used}, but the core must not call a policy"
        for path, uses in used_files(paths).items()
        for used in sorted(uses)
        if path.parent.name == "core" and used.parent.name != "core"
    ]


def outside_writers():
    """Requires other code to see the protocol's state as const, so that the compiler rejects a write.

    The main program of redis-watch owns the machine, but must only pass it on.
    """
    for path in source.c_files("lib", "agents"):
        if "protocol" in path.parts:
            continue
        is_owner = str(path) == "agents/redis/watch/main.c"
        access = r"\bmachine(_of\(\w+\))?(->|\.)" if is_owner else r"(?<!const )struct protocol(_member)?\b"
        cast = r"\(struct (protocol\w*|info_snapshot|redis_(timeline|holder|state_message)) \*\)"
        for number, _ in source.lines(path, f"{access}|{cast}"):
            yield f"{path}:{number}: only lib/ha/protocol may write the protocol's state"


CHECKS = {
    "layers": lambda: [
        *foreign_headers(),
        *forbidden_calls(),
        *directories(),
        *upward_uses(),
        *cycles(),
        *file_cycles(),
        *owners(),
        *core_calls(),
        *outside_writers(),
    ],
}
