# SPDX-License-Identifier: GPL-2.0-or-later
"""Project rules that no standard tool checks: function length, licence headers, file lists and links."""

import re
from pathlib import Path

import source
from cluster.helpers import package

FUNCTION_LINES = 60


def sizes():
    """Limits the length of functions in agents/ and lib/.

    With our formatting, only the braces of a function stand alone at the start of a line.
    """
    for path in source.c_files("agents", "lib"):
        lines = source.text(path).splitlines()
        start = 0
        for number, line in enumerate(lines, 1):
            if line == "{":
                start = number
            elif line == "}" and start:
                if number - start - 1 > FUNCTION_LINES:
                    yield (
                        f"{path}:{start - 1}: function of {number - start - 1} lines, "
                        f"at most {FUNCTION_LINES}: {lines[start - 2].strip()}"
                    )
                start = 0


def heads():
    """Requires a licence identifier at the top of every source file and script."""
    scripts = source.scripts("sh", "bash", "python3")
    for path in source.files():
        if path.suffix in (".c", ".h", ".py", ".m4", ".am", ".mk", ".ac") or path in scripts:
            if "SPDX-License-Identifier: GPL-2.0-or-later" not in source.text(path)[:200]:
                yield f"{path}:1: missing line 'SPDX-License-Identifier: GPL-2.0-or-later'"


def cleanups():
    """Requires an initializer for cleanup variables, because a function may return before assigning
    one.
    """
    for path in source.c_files("agents", "lib"):
        for number, match in source.lines(path, r"^\s+cleanup_\w+ [^=(]*;"):
            yield f"{path}:{number}: missing initializer: {match.group().strip()}"


def conditions():
    """Requires config.h wherever a configure result is tested. Without it, #ifdef is silently false."""
    found = "|".join(["HAVE_\\w+", *re.findall(r"AC_DEFINE\(\[(\w+)", source.text(source.TOP / "configure.ac"))])
    for path in source.c_files():
        if "config.h" not in [name for _, name, _ in source.includes(path)]:
            for number, match in source.lines(path, rf"^\s*#\s*(?:if|elif).*\b({found})\b"):
                yield f"{path}:{number}: {match[1]} is defined in config.h, which is not included"


# The files that may name the raw elements of the CIB, besides those of redis-ha-cib
RAW_CIB = {
    "lib/pacemaker/cib.c": r"nvpair|meta_attributes",  # Reads back and deletes what we have written.
    "lib/pacemaker/attr_readback.c": r"nvpair",
    "lib/pacemaker/scheduler.c": r"nvpair|op_defaults",  # These two edit the scheduler's input.
    "lib/pacemaker/simulate.c": r"nvpair|\w+_attributes",
}


def cib():
    """Leaves the meaning of the CIB's values to redis-ha-cib, which asks Pacemaker. See lib/pacemaker/effective.h."""
    raw = r"nvpair|(?:instance|meta)_attributes|(?:op|rsc)_defaults|crm_config|cluster_property_set|id-ref|[/@]template\b(?![.s])|/op\b"
    for path in source.c_files("agents", "lib"):
        if path.match("lib/pacemaker/evaluator*"):
            continue
        text = source.text(path)
        for token in source.TOKEN.finditer(text):
            for name in re.findall(raw, token[0]) if token[0].startswith('"') else ():
                if not re.fullmatch(RAW_CIB.get(str(path), ""), name):
                    yield f"{path}:{len(text[:token.end()].splitlines())}: {name}: use lib/pacemaker/effective.h"
        if re.search(r'\bcib_values\([^;]*"/*(primitive|clone|group|op)["/\[]', text):
            yield f"{path}: cib_values() does not resolve templates: use lib/pacemaker/effective.h"


def words():
    """Rejects markers of unfinished work, but not TAP's directive for a known defect."""
    marks = re.compile(r"\b(TO" r"DO(?! known defect:)|FIX" r"ME|X" r"XX)\b")
    for path in source.files():
        for number, line in enumerate(source.text(path).splitlines(), 1):
            if marks.search(line):
                yield f"{path}:{number}: unfinished: {line.strip()[:80]}"


def lists():
    """Requires every source file and unit test to be listed in the local.mk of its directory, and that
    in Makefile.am. Otherwise it would be neither built nor released.
    """
    makefile = source.text(source.TOP / "Makefile.am").split()
    for path in source.c_files("agents", "lib"):
        fragment = path.with_name("local.mk")
        if str(fragment) not in makefile:
            yield f"Makefile.am: {fragment} is missing"
        elif f"%D%/{path.name}" not in source.text(fragment).split():
            yield f"{fragment}: {path.name} is missing"
    for path in source.c_files("tests"):
        fragment = path.with_name("local.mk")
        if path.match("unit/test_*.c") and f"%D%/{path.stem}" not in source.text(fragment).split():
            yield f"{fragment}: {path.stem} is missing"


def version():
    """Requires the changelog of the Debian package and the release notes to begin with the version of configure.ac."""
    number = re.search(r"AC_INIT\(\[.*?\], \[(.*?)\]", source.text(source.TOP / "configure.ac"))[1]
    for path, pattern in (("debian/changelog", r"\((.*?)\)"), ("NEWS.md", r"\n## (\S+)")):
        if re.search(pattern, source.text(source.TOP / path))[1] != number:
            yield f"{path}: the first entry is not for {number}"


def links():
    """Requires the targets of relative links in Markdown files to exist, or to be generated by the build."""
    generated = re.findall(r"reference/\w[\w-]*\.md", source.text(Path("docs/local.mk")))
    generated = {source.TOP / "docs" / name for name in generated}
    for path in source.files():
        if path.suffix != ".md":
            continue
        for number, line in enumerate(source.text(path).splitlines(), 1):
            for target in re.findall(r"\]\(([^)#\s]+)[^)]*\)|src=\"([^\"]+)\"", line):
                target = target[0] or target[1]
                file = (source.TOP / path.parent / target).resolve()
                if not re.match(r"\w+:", target) and not file.exists() and file not in generated:
                    yield f"{path}:{number}: no such file: {target}"


def runbooks():
    """Requires every alert to link to a complete runbook that names it."""
    rules, page = Path("crm-examples/monitoring/alerts.yml"), Path("docs/runbooks/alerts.md")
    sections = {text.partition("\n")[0].lower().replace(" ", "-"): text for text in source.text(page).split("\n## ")}
    for rule in source.text(rules).split("- alert: ")[1:]:
        alert, link = rule.split()[0], re.search(rf"runbook_url: \S*/{page}#(\S+)", rule)
        for part in (f"`{alert}`", "**Symptom:**", "**Impact:**", "**Steps:**", "**Verification:**"):
            if part not in sections.get(link and link[1], ""):
                yield f"{rules}: the runbook of {alert} lacks {part}"


def defects():
    """Requires the list of known defects to name exactly the scenarios that are expected to fail."""
    page = Path("docs/dev/protocol.md")
    section = source.text(page).split("\n## Known defects\n")[1].split("\n## ")[0]
    listed = {name for cell in re.findall(r"^\| (`.*?) \|", section, re.M) for name in re.findall(r"`(.*?)`", cell)}
    failing = {
        path.stem
        for path in source.files()
        if path.match("sim/scenarios/*.txt") and "# Expected failure" in source.text(path)
    }
    yield from (f"{page}: the list differs from the scenarios in {name}" for name in sorted(listed ^ failing))


def roles():
    """Requires the table of role transitions in the protocol documentation to match the code."""
    code, page = Path("lib/ha/protocol/core/role.c"), Path("docs/dev/protocol.md")
    rows = re.findall(r"{PROTOCOL_(\w+), PROTOCOL_(\w+),\s*\"([^\"]*)\"}", source.text(code))
    documented = re.findall(r"^\| ([A-Z_]+) \| ([A-Z_]+) \| (.*) \|$", source.text(page), re.M)
    if not rows or rows != documented:
        yield f"{page}: the table of role transitions differs from {code}: {set(rows) ^ set(documented)}"


def upgrade():
    """Requires the source edits of the upgrade test to still apply, because that test runs rarely."""
    for name in package.FUTURE_EDITS:
        try:
            package.future_source(source.TOP, name)
        except (OSError, ValueError) as error:
            yield str(error)


def independence():
    """Rejects imports from test modules, so that each can be moved, selected or deleted on its own."""
    for path in source.files():
        if path.parts[0] == "tests" and path.suffix == ".py":
            for number, match in source.lines(path, r"^\s*(?:from|import) (?:[\w.]+ import )?[\w.]*\b(test_\w+)"):
                yield f"{path}:{number}: imports {match[1]}; move what both need to a helper module"


CHECKS = {
    check.__name__: (lambda check=check: list(check()))
    for check in (
        sizes,
        cleanups,
        conditions,
        cib,
        heads,
        words,
        lists,
        version,
        links,
        runbooks,
        defects,
        roles,
        upgrade,
        independence,
    )
}
