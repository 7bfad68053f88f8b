#!/usr/bin/env python3
"""The compiler launcher: compiles a batch of sources, and keeps their private names from conflicting.

    compile.py TOP [LAUNCHER...] -- COMPILER ARGUMENT...

TOP is the top directory of the source tree. LAUNCHER is a command such as ccache.

Most of the work on a C++ source is spent on templates that its neighbours instantiate, too.
DohleTargets.cmake therefore writes batch files that include the sources of a library, or of a unit of several
libraries. The sources of a batch would see each other's private names, so this launcher splits a batch
whenever that could matter:

- If a source mentions a name that an earlier source declares privately in the same or in an enclosing
  namespace, the two are compiled apart. Otherwise the compiler could silently choose an overload from the
  wrong file.
- A source with a private operator is compiled after the others, because a call does not name its operator.
- If a source fails in its batch but compiles alone, it stays apart. A conflict in a header halves the batch.

The linker then merges the parts into the one object file that the build expects. The scan cannot see a
function that only a template calls, so released programs are built without batches, by the preset `dist`.
"""

import glob
import hashlib
import json
import os
import re
import shutil
import subprocess
import sys

BATCH_SUFFIX = ".batch.cc"
MAX_EDITED_DIRECTORIES = 4

_COMMENT_OR_LITERAL = re.compile(
    r"""//[^\n]*|/\*.*?\*/|R"(\w*)\(.*?\)\1"|"(?:\\.|[^"\\\n])*"|(?<!\w)'(?:\\.|[^'\\\n])+'""", re.S
)
_UNQUALIFIED_NAME = re.compile(r"(?<![\w.])(?<!->)(?<!\w::)[A-Za-z_]\w*")
_TEMPLATE_ARGUMENTS = re.compile(r"<[^<>]*>|\[\[.*?\]\]")
_DECLARED_NAME = re.compile(r"(\w+)(?: final)?\s*(?:[(={;\[]|: )")
_TEMPORARY_SOURCE = re.compile(r"\.o\.\w+\.cc$")
_OPERATOR = re.compile(r"(?<!::)\boperator\b")
_ERROR = re.compile(r"(?m)^(.*?):\d+:\d+: (?:fatal )?error: (.*)")
_NAME_CONFLICT = re.compile(r"redefinition|redeclar|ambiguous|shadows|conflict|overloaded")


class Source:
    """The names that one source file declares privately and the names that it mentions.

    The scan relies on clang-format, which starts every declaration at namespace scope in the first column.
    """

    def __init__(self, path, text):
        self.path = path
        self.directory = os.path.dirname(path)
        self.size = len(text)
        self.checksum = hashlib.sha256(text.encode()).hexdigest()
        code = _COMMENT_OR_LITERAL.sub("", text)
        self.mentioned = set(_UNQUALIFIED_NAME.findall(code)) | {"operator"}  # Every source uses operators.
        self.aliases = {}  # Maps each name that `using` or `namespace a = b` introduces to its declaration.
        self.private = set()
        # Maps each of those names to the namespace from which a lookup finds it, for example "a::b::".
        self.scope_of = {}
        self.scopes = set()  # The namespaces that contain code.
        self.sees_all_scopes = "using namespace" in code
        namespaces = []  # The names of the open namespaces. That of an anonymous one is empty.
        for line, original in _first_column_lines(text):
            scope = "".join(f"{name}::" for name in namespaces if name)
            name = None
            if line.startswith("namespace") and line.endswith("{"):
                namespaces.append(line[len("namespace") : -1].strip())
                self.scopes.add(f"{scope}{namespaces[-1]}::")
            elif original.startswith("}  // namespace"):
                del namespaces[-1:]
            elif line.startswith("#define "):
                name, scope = re.split(r"\W", line[len("#define ") :])[0], ""
                self.private.add(name)
            elif line.startswith("#undef "):
                self.private.discard(line[len("#undef ") :])
            elif line.startswith(("#", "static_assert")):
                pass
            elif line.startswith(("using ", "namespace ")):
                name = _declared_name(line)
                self.aliases[name] = line
            elif "" in namespaces or line.startswith(("static ", "constexpr ", "const ")):
                name = _declared_name(line)
                # A name in capitals is a macro such as TEST, and a qualified name is a member of a class.
                if name and not name.isupper() and not re.match(rf"[^(=]*\w::{name}[(\[]", line):
                    self.private.add(name)
                # Argument-dependent lookup finds a function outside an anonymous namespace from anywhere.
                if "" not in namespaces and "(" in line.partition("=")[0]:
                    scope = ""
            if name:
                self.scope_of[name] = scope if self.scope_of.get(name, scope) == scope else ""

    def affects(self, later):
        """Returns whether compiling `later` after this source in one unit could change its meaning."""
        return any(later.finds(self.scope_of[name]) for name in self.private & later.mentioned) or any(
            name in later.mentioned
            and later.aliases.get(name) != declaration
            and later.finds(self.scope_of[name])
            for name, declaration in self.aliases.items()
        )

    def finds(self, scope):
        """Returns whether an unqualified name in this source can refer to a declaration in `scope`."""
        return not scope or self.sees_all_scopes or any(own.startswith(scope) for own in self.scopes)


def _first_column_lines(text):
    """Yields each line of code that starts in the first column, without and with its comment."""
    text = _COMMENT_OR_LITERAL.sub(lambda match: match[0] if match[0].startswith("//") else '""', text)
    for original in text.splitlines():
        line = original.partition("//")[0].rstrip()
        if line and not line[0].isspace():
            yield line, original


def _declared_name(line):
    if _OPERATOR.search(line):
        return "operator"
    count = 1
    while count:
        line, count = _TEMPLATE_ARGUMENTS.subn("", line)
    match = _DECLARED_NAME.search(line)
    return match and match[1]


def partition(sources):
    """Distributes the sources over few lists, such that no source in a list affects a later one."""
    parts = []
    for source in sources:
        for part in parts:
            # The source must come after all sources that it affects, and before all that affect it.
            position = max(
                (index + 1 for index, other in enumerate(part) if source.affects(other)), default=0
            )
            first_obstacle = next(
                (index for index, other in enumerate(part) if other.affects(source)), len(part)
            )
            if position <= first_obstacle:
                part.insert(first_obstacle, source)
                break
        else:
            parts.append([source])
    return parts


def separate_edited(sources, history):
    """Separates the directories that are being edited from the rest of a batch, which ccache then remembers.

    `history` is what the last call returned for this batch, or an empty dictionary. Returns the groups of
    sources to compile apart, and the new history. If most of the batch has changed, it stays in one group.
    """
    checksums = history.get("checksums", {})
    edited = set(history.get("edited", []))
    edited |= {source.directory for source in sources if checksums.get(source.path) != source.checksum}
    edited_size = sum(source.size for source in sources if source.directory in edited)
    if len(edited) > MAX_EDITED_DIRECTORIES or 2 * edited_size > sum(source.size for source in sources):
        edited = set()
    groups = {}
    for source in sources:
        groups.setdefault(source.directory if source.directory in edited else None, []).append(source)
    checksums = {source.path: source.checksum for source in sources}
    return list(groups.values()), {"checksums": checksums, "edited": sorted(edited)}


def _read(path):
    with open(path, encoding="utf-8", errors="replace") as file:
        return file.read()


def _write(path, text):
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)


def _prerequisites(dependency_file):
    """Returns the paths in a dependency file, with their spaces still escaped."""
    return re.findall(r"(?:\\ |\S)+", _read(dependency_file).replace("\\\n", " ").partition(": ")[2])


class Command:
    """One compiler command line as CMake writes it."""

    def __init__(self, top, launcher, arguments):
        self.top = top
        self.launcher = launcher
        # ccache makes most paths relative itself, but not those of the precompiled header, which follow
        # -Xclang.
        self.arguments = [
            os.path.relpath(word) if previous == "-Xclang" and os.path.isabs(word) else word
            for previous, word in zip([None, *arguments], arguments)
        ]
        self.source, self.output, self.dependency_file = (
            arguments[arguments.index(option) + 1] for option in ("-c", "-o", "-MF")
        )

    def run(self):
        """Compiles, and returns the exit code."""
        if self.output.endswith((".pch", ".gch")):
            return self._precompile()
        if self.source.endswith(BATCH_SUFFIX):
            return self._compile_batch()
        return subprocess.call(self.launcher + self.arguments)

    def _precompile(self):
        """Compiles a precompiled header, and writes the checksum by which ccache identifies it.

        The header contains absolute paths, so it is never cached. Its checksum covers only the options and
        the contents of its inputs, which lets different checkouts share the cached objects that use it.
        """
        code = subprocess.call(self.arguments)
        if code == 0:
            checksum = hashlib.sha256(" ".join(self.arguments).replace(self.top, "").encode())
            for path in _prerequisites(self.dependency_file):
                checksum.update(_read(path.replace("\\ ", " ")).encode())
            _write(self.output + ".sum", checksum.hexdigest())
        return code

    def _compile_batch(self):
        paths = re.findall(r'#include "(.*)"', _read(self.source))
        sources = [Source(path, _read(os.path.join(self.top, path))) for path in paths]
        for obsolete in glob.glob(glob.escape(self.output) + ".????????.*"):
            os.remove(obsolete)
        objects = []
        parts = [part for group in self._separate_edited(sources) for part in partition(group)]
        if not all([self._compile_part(part, objects) for part in parts]):
            return 1
        # The temporary sources are written after this command has started, so Ninja would always find them
        # too new.
        prerequisites = dict.fromkeys(
            path
            for name in objects
            for path in _prerequisites(name + ".d")
            if not _TEMPORARY_SOURCE.search(path)
        )
        _write(self.dependency_file, f"{self.output}: {' '.join(prerequisites)}\n")
        if len(objects) == 1:
            os.replace(objects[0], self.output)
            return 0
        targets = [word.removeprefix("--target=") for word in self.arguments if word.startswith("--target=")]
        linker = f"{targets[0]}-ld" if targets else "ld"
        # GNU ld needs a minute for the 70,000 sections of a large unit, and gold needs two seconds.
        linker = shutil.which(f"{linker}.gold") or linker
        return subprocess.call([linker, "-r", "-o", self.output, *objects])

    def _separate_edited(self, sources):
        """Returns the result of separate_edited(), and keeps its history in a file next to the object."""
        path = self.output + ".history"
        try:
            history = json.loads(_read(path))
        except (OSError, ValueError):
            history = {}
        groups, history = separate_edited(sources, history)
        _write(path, json.dumps(history))
        return groups

    def _compile_part(self, part, objects):
        """Compiles the sources and appends the object files to `objects`. Returns whether it succeeded."""
        output, messages = self._invoke(part)
        error = _ERROR.search(messages) if output is None and len(part) > 1 else None
        if error:
            # The error is the batch's fault if its source compiles alone. A header has no such test.
            first = [member for member in part if error[1].endswith(member.path)]
            if self._invoke(first)[0] if first else _NAME_CONFLICT.search(error[2]):
                print(f"A conflict of names slows the build down. Rename one of the two: {error[0]}")
                first = first or part[: len(part) // 2]
                pieces = (first, [member for member in part if member not in first])
                return all([self._compile_part(piece, objects) for piece in pieces])
        sys.stderr.write(messages)
        if output is not None:
            objects.append(output)
        return output is not None

    def _invoke(self, part):
        """Runs the compiler once. Returns the object file, or None after an error, and the messages."""
        # The names depend only on the contents, so that ccache finds the part whatever its position is.
        text = "".join(f'#include "{member.path}"\n' for member in part)
        stem = f"{self.output}.{hashlib.sha256(text.encode()).hexdigest()[:8]}"
        source, output = stem + ".cc", stem + ".o"
        _write(source, text)
        replacements = {self.source: source, self.output: output, self.dependency_file: output + ".d"}
        result = subprocess.run(
            self.launcher + [replacements.get(word, word) for word in self.arguments],
            stderr=subprocess.PIPE,
            check=False,
        )
        return output if result.returncode == 0 else None, result.stderr.decode(errors="replace")


def main(top, *words):
    # ccache needs the sloppiness for precompiled headers. In depend mode it does not run the preprocessor
    # separately.
    os.environ.update(
        CCACHE_SLOPPINESS="pch_defines,time_macros",
        CCACHE_BASEDIR=top,
        CCACHE_DEPEND="1",
        CCACHE_PCH_EXTSUM="1",
    )
    # Huge pages and fewer requests for memory make the compiler almost a tenth faster in a virtual machine.
    os.environ.setdefault("GLIBC_TUNABLES", f"glibc.malloc.hugetlb=1:glibc.malloc.top_pad={64 << 20}")
    separator = words.index("--")
    return Command(top, list(words[:separator]), list(words[separator + 1 :])).run()


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
