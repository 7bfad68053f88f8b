"""Implements the rules in tests/tidy/rules. It uses only the standard library."""

import collections
import configparser
import functools
import pathlib
import posixpath
import re
import subprocess

RULES = pathlib.Path(__file__).parent / "rules"
CODE = (".h", ".cc")


class Finding:
    """Describes one violation of a rule."""

    def __init__(self, rule, path, line, message):
        self.rule, self.path, self.line, self.message = rule, path, line, message

    def __str__(self):
        return f"{self.path}:{self.line}: [{self.rule}] {self.message}"


def tracked_names(root):
    """Returns the paths of all files that git tracks or does not ignore."""
    names = subprocess.run(
        ["git", "-C", root, "ls-files", "-z", "--cached", "--others", "--exclude-standard"],
        check=True,
        capture_output=True,
    ).stdout.decode()
    return [name for name in names.split("\0") if name and pathlib.Path(root, name).exists()]


def tracked_files(root):
    """Returns {path: text} for the text files among tracked_names()."""
    texts = {}
    for name in tracked_names(root):
        path = pathlib.Path(root, name)
        if not path.is_file() or path.is_symlink():
            continue
        data = path.read_bytes()
        if b"\0" not in data[:8000]:
            texts[name] = data.decode(errors="replace")
    return texts


@functools.cache
def _glob(pattern):
    anywhere = "/" not in pattern and pattern != "**"
    out = ""
    for part in re.split(r"(\*\*/|\*\*|\*)", pattern):
        out += {"**/": "(?:.*/)?", "**": ".*", "*": "[^/]*"}.get(part, re.escape(part))
    if anywhere or pattern.startswith("testing/"):
        out = "(?:.*/)?" + out
    return re.compile(out + r"\Z")


def matches(path, globs):
    return any(_glob(glob).match(path) for glob in globs)


def rule_lines(name, rules=RULES):
    for line in (rules / name).read_text().splitlines():
        if line.strip() and not line.startswith("#"):
            yield line


_TOKENS = re.compile(
    r'//[^\n]*|/\*.*?\*/|R"(?P<d>[^(\s]*)\(.*?\)(?P=d)"|"(?:\\.|[^"\\\n])*"|(?<![\w])\'(?:\\.|[^\'\\\n])+\'',
    re.S,
)


@functools.cache
def strip_cc(text):
    """Returns the text without comments and literals.

    Keeps the line breaks and the paths of #include lines.
    """

    def blank(match):
        token = match.group(0)
        start = text.rfind("\n", 0, match.start()) + 1
        if token[0] == '"' and re.match(r"\s*#\s*include\s*$", text[start : match.start()]):
            return token
        kept = '""' if token[0] in '"R' else ""
        return kept + "\n" * token.count("\n")

    return _TOKENS.sub(blank, text)


def strip_comments(path, text):
    if path.endswith(CODE + (".java", ".go", ".js")):
        return strip_cc(text)
    return re.sub(r"(?m)^(\s*)#(?!!).*$", r"\1", text)


# --- Includes
# ---------------------------------------------------------------------------------------------------------


def load_layers(lines):
    """Returns a dictionary from each directory to all directories that it may include, including itself."""
    direct = {}
    for line in lines:
        directory, _, allowed = line.partition("->")
        direct[directory.strip()] = allowed.split()

    def closure(directory, seen):
        if directory not in seen:
            seen.add(directory)
            for other in direct.get(directory, []):
                closure(other, seen)
        return seen

    return {directory: closure(directory, set()) for directory in direct}


def layer_of(path, layers):
    parts = path.split("/")[:-1]
    while parts:
        if "/".join(parts) in layers:
            return "/".join(parts)
        parts.pop()
    return None


def is_test(path):
    """Returns whether the file is test code. All other code is production code."""
    return bool(
        re.search(r"(_test|_fuzz|_bench|_harness)\.(cc|h)$|/(test|fake)_[^/]*$|/testing/|^tests/", path)
    )


_INCLUDE = re.compile(r'^\s*#\s*include\s+(?:"([^"]+)"|<([^>]+)>)', re.M)


def includes(text):
    """Yields (line number, header, whether it is in quotes) for each #include."""
    stripped = strip_cc(text)
    for match in _INCLUDE.finditer(stripped):
        line = stripped.count("\n", 0, match.start(1) if match.group(1) else match.start(2)) + 1
        yield line, match.group(1) or match.group(2), match.group(1) is not None


def check_layers(texts, lines=None):
    layers = load_layers(lines or rule_lines("layers.txt"))
    for path, text in texts.items():
        if not path.endswith(CODE):
            continue
        here = layer_of(path, layers)
        if here is None:
            yield Finding(
                "layers", path, 1, "The file belongs to no layer. Add its directory to rules/layers.txt."
            )
            continue
        allowed = layers[here] | (layers.get("TESTS", set()) if is_test(path) else set())
        for line, header, _ in includes(text):
            there = layer_of(header, layers)
            if there is None or there in allowed:
                if header.endswith(".cc") or header.endswith("/main.h"):
                    yield Finding("layers", path, line, f"{header} is not a header that may be included.")
                continue
            yield Finding(
                "layers", path, line, f"{here} may not include {there} ({header}). See rules/layers.txt."
            )


def check_cycles(texts):
    graph = {
        path: [h for _, h, ours in includes(text) if ours and h in texts]
        for path, text in texts.items()
        if path.endswith(CODE)
    }
    state = {}

    def visit(node, trail):
        state[node] = 1
        for other in graph.get(node, []):
            if state.get(other) == 1:
                cycle = (trail + [node])[(trail + [node]).index(other) :] + [other]
                yield Finding("cycles", node, 1, "The file includes itself: " + " -> ".join(cycle))
            elif other not in state:
                yield from visit(other, trail + [node])
        state[node] = 2

    for path in graph:
        if path not in state:
            yield from visit(path, [])


def production_includes(texts):
    """Yields (path, line number, header) for each tracked file that production code includes."""
    for path, text in texts.items():
        if path.endswith(CODE + (".inc",)) and not is_test(path) and not path.startswith("cmake/"):
            yield from ((path, line, header) for line, header, _ in includes(text) if header in texts)


def shortest_cycle(graph, start):
    """Returns the nodes of a shortest cycle, beginning and ending with `start`, or None if there is
    no cycle.
    """
    trails, seen = collections.deque([[start]]), set()
    while trails:
        trail = trails.popleft()
        for node in sorted(graph.get(trail[-1], ())):
            if node == start:
                return trail + [start]
            if node not in seen:
                seen.add(node)
                trails.append(trail + [node])
    return None


def check_directory_cycles(texts):
    """Reports directories that include each other.

    A directory and its subdirectory count as two directories.
    """
    # graph[a][b] is one #include through which directory a uses directory b.
    graph = collections.defaultdict(dict)
    for path, line, header in production_includes(texts):
        here, there = posixpath.dirname(path), posixpath.dirname(header)
        if here != there:
            graph[here].setdefault(there, (path, line, header))
    reported = set()
    for directory in sorted(graph):
        cycle = shortest_cycle(graph, directory)
        if cycle is None or frozenset(cycle) in reported:
            continue
        reported.add(frozenset(cycle))
        steps = [graph[here][there] for here, there in zip(cycle, cycle[1:])]
        yield Finding(
            "directory cycles",
            *steps[0][:2],
            f"These directories include each other: {' -> '.join(cycle)}. For example, "
            + ", and ".join(f"{path} includes {header}" for path, _, header in steps)
            + ".",
        )


def check_test_support(texts):
    """Reports fakes and harnesses outside a directory named `testing`, and production code that includes
    them.
    """
    for path in texts:
        is_support = re.search(r"(^|/)(test_|fake_)[^/]*$|_harness\.\w+$", path) and path.endswith(CODE)
        # The top-level directory `tests` has no production code from which they would have to be separated.
        if is_support and "/testing/" not in path and not path.startswith("tests/"):
            yield Finding(
                "test support", path, 1, "Move this fake or harness into a subdirectory named `testing`."
            )
    for path, line, header in production_includes(texts):
        if is_test(header):
            yield Finding(
                "test support", path, line, f"Production code must not include the test code {header}."
            )


def check_third_party(texts, lines=None):
    known = [(line.split()[0], line.split()[1:]) for line in lines or rule_lines("third_party.txt")]
    for path, text in texts.items():
        if not path.endswith(CODE):
            continue
        for line, header, _ in includes(text):
            if re.fullmatch(r"[a-z_0-9]+", header) or re.match(r"(lib|broker|operator|cli|tests)/", header):
                continue
            users = [globs for prefix, globs in known if header.startswith(prefix)]
            if not users:
                yield Finding(
                    "third party",
                    path,
                    line,
                    f"{header} is an unknown third-party header. Add it to rules/third_party.txt.",
                )
            elif not any(matches(path, globs) for globs in users):
                yield Finding(
                    "third party", path, line, f"Only these files may include {header}: {' '.join(users[0])}"
                )


# --- Classes
# ----------------------------------------------------------------------------------------------------------

# Matches the start of a named namespace, or the start of a method's definition outside its class. The
# formatter puts both at the beginning of a line. The return type may contain parentheses, as in
# std::function<void()>.
_NAMESPACE_OR_METHOD = re.compile(
    r"^namespace (?P<namespace>[\w:]+) \{|"
    r"^(?=\S)(?:(?:[^=;{}()\n]|\([^()\n]*\))*?[ *&])??(?P<type>(?:[A-Z]\w*::)+)(?:~?\w+|operator\W[^(\n]*)\(",
    re.M,
)


def check_split_classes(texts):
    """Reports classes whose methods are defined in more than one source file.

    A nested class is a class of its own.
    """
    # sources[class][path] is the line of the first method in that file.
    sources = collections.defaultdict(dict)
    for path, text in texts.items():
        if not path.endswith(".cc"):
            continue
        text, namespace = strip_cc(text), ""
        # A class that a source file defines is private to it, so another file may use the same name.
        private = set(re.findall(r"^(?:class|struct) (\w+)(?: final)?(?: :[^;{]*)? \{", text, re.M))
        for match in _NAMESPACE_OR_METHOD.finditer(text):
            if match["namespace"]:
                namespace = match["namespace"] + "::"
            elif match["type"].split("::")[0] not in private:
                sources[namespace + match["type"][:-2]].setdefault(
                    path, text.count("\n", 0, match.start()) + 1
                )
    for name, lines in sources.items():
        if len(lines) > 1:
            yield Finding(
                "split classes",
                *min(lines.items()),
                f"The methods of {name} are defined in several files: {', '.join(sorted(lines))}. "
                "Split the class by responsibility, so that each part has one source file.",
            )


def check_friends(texts, lines=None):
    """Reports friend classes that allowed_friends.txt does not list with a reason, and entries that are
    unused.
    """
    entries = [line.split() for line in lines or rule_lines("allowed_friends.txt")]
    allowed = {(words[0], words[1]) for words in entries if len(words) > 2}
    unused = set(allowed)
    for path, text in texts.items():
        if not path.endswith(CODE):
            continue
        text = strip_cc(text)
        for match in re.finditer(r"\bfriend\s+(?:class|struct)\s+([\w:]+)", text):
            unused.discard((path, match[1]))
            if (path, match[1]) not in allowed:
                yield Finding(
                    "friends",
                    path,
                    text.count("\n", 0, match.start()) + 1,
                    f"{match[1]} must use the public interface instead of being a friend. If it is a handle "
                    "such as an iterator or a guard, add it to rules/allowed_friends.txt with the reason.",
                )
    for path, name in sorted(unused):
        yield Finding(
            "friends", path, 1, f"{name} is not a friend here. Remove it from rules/allowed_friends.txt."
        )


# --- Forbidden patterns
# -----------------------------------------------------------------------------------------------


def load_patterns(path=RULES / "patterns.ini"):
    config = configparser.ConfigParser(interpolation=None)
    config.read_string(path.read_text())
    return config


def allowed_by_list(name):
    return {line.split()[0] for line in rule_lines(name)} if name else set()


def check_patterns(texts, config=None):
    config = config or load_patterns()
    for name in config.sections():
        rule = config[name]
        wanted, allowed = rule["files"].split(), rule.get("allowed", "").split()
        listed = allowed_by_list(rule.get("allow_list"))
        endings = tuple(rule.get("only", "").split()) or ""
        expression = re.compile(rule["match"])
        for path, text in texts.items():
            if (
                not path.endswith(endings)
                or not matches(path, wanted)
                or matches(path, allowed)
                or path in listed
            ):
                continue
            if rule.getboolean("path", False):
                if expression.search(path):
                    yield Finding(name, path, 1, rule["why"])
                continue
            if not rule.getboolean("whole", False):
                text = strip_comments(path, text)
            for number, line in enumerate(text.split("\n"), 1):
                if expression.search(line):
                    yield Finding(name, path, number, f"{rule['why']}: {line.strip()[:100]}")


def check_headers(texts):
    for path, text in texts.items():
        if not path.endswith(".h"):
            continue
        if not text.startswith("//"):
            yield Finding(
                "headers", path, 1, "A header must begin with a comment that describes its purpose."
            )
        if not re.search(r"^#pragma once$", text, re.M):
            yield Finding("headers", path, 1, "A header must contain #pragma once.")


# --- Sizes
# ------------------------------------------------------------------------------------------------------------

_NOT_A_FUNCTION = re.compile(
    r"^\s*(?:else\b|if\b|for\b|while\b|switch\b|do\b|try\b|catch\b|namespace\b|extern\b|enum\b|case\b|"
    r"default\b|(?:template\s*<.*>\s*)?(?:class|struct|union)\b)",
    re.S,
)


def functions(text):
    """Yields (first line, name, length in lines) for each function that is not nested in another one."""
    text = re.sub(r"(?m)^\s*#(?:[^\n]*\\\n)*[^\n]*", lambda m: "\n" * m.group(0).count("\n"), strip_cc(text))
    depth_of_function = None
    depth, chunk_start = 0, 0
    start_line, name, opened_at = 0, "", 0
    parentheses = 0
    for match in re.finditer(r"[(){};]", text):
        c, at = match.group(0), match.start()
        if c == "(":
            parentheses += 1
        elif c == ")":
            parentheses = max(0, parentheses - 1)
        elif c == "{":
            head = text[chunk_start:at]
            called = re.search(r"([~\w:]+|operator\s*\S+)\s*\(", head)
            if (
                depth_of_function is None
                and parentheses == 0
                and called
                and not _NOT_A_FUNCTION.match(head)
                and not re.search(r"=\s*$", head)
            ):
                depth_of_function, opened_at = depth, at
                name = re.sub(r"\s+", " ", called.group(1))
                start_line = text.count("\n", 0, chunk_start + len(head) - len(head.lstrip())) + 1
            depth += 1
            if parentheses == 0:
                chunk_start = at + 1
        elif c == "}":
            depth -= 1
            if depth_of_function == depth:
                # These braces can be a member initializer, in which case the constructor's body still
                # follows.
                after = text[at + 1 : at + 200].lstrip()
                if not (after[:1] in (",", "{") and re.search(r":[^:]*\w\s*$", text[:opened_at])):
                    yield start_line, name, text.count("\n", 0, at) + 2 - start_line
                depth_of_function = None
            if parentheses == 0:
                chunk_start = at + 1
        elif parentheses == 0:
            chunk_start = at + 1


def check_sizes(texts, lines=None):
    """Returns (findings, remarks). Remarks do not fail the check."""
    limits, excepted = {}, set()
    for line in lines or rule_lines("sizes.txt"):
        words = line.split()
        if words[0] in ("file", "function"):
            limits[words[0]] = int(words[1]), int(words[2])
        else:
            excepted.add(words[0])
    findings, remarks = [], []

    def check_length(kind, key, path, line, length):
        remark, fail = limits[kind]
        finding = Finding("sizes", path, line, f"The {kind} {key} has {length} lines.")
        if length > fail and key not in excepted:
            findings.append(finding)
        elif length > remark:
            remarks.append(finding)

    for path, text in texts.items():
        if not path.endswith(CODE + (".py",)):
            continue
        check_length("file", path, path, 1, text.count("\n"))
        if path.endswith(CODE):
            for line, name, length in functions(text):
                check_length("function", f"{path}:{name}", path, line, length)
    return findings, remarks


def check_assertions(texts, lines=None):
    """Reports the listed directories that have too few assertions for their size."""
    findings = []
    for line in lines or rule_lines("assertions.txt"):
        directory, limit = line.split()
        size = checks = 0
        for path, text in texts.items():
            if path.startswith(directory + "/") and path.endswith(CODE) and not is_test(path):
                size += text.count("\n") if path.endswith(".cc") else 0
                checks += strip_cc(text).count("DOHLE_CHECK(")
        if not 0 < size <= checks * int(limit):
            message = (
                f"The directory has {checks} assertions in {size} lines, but rules/assertions.txt requires "
                f"one in {limit}. Assert what its code guarantees, and never what outside input can violate."
            )
            findings.append(Finding("assertions", directory, 1, message))
    return findings


# --- Safety rules
# -----------------------------------------------------------------------------------------------------

SAFETY_RULES = "lib/base/rules.inc"
REVERTED_FIXES = "tests/product/promises/reverted_fixes.txt"


def check_safety_rules(texts):
    """Reports the rules of rules.inc that production code does not use or that no test disables.

    Also reports unknown names in reverted_fixes.txt, and uses whose name would reach the released programs.
    """

    def find(pattern, text):
        return [(m[1], text.count("\n", 0, m.start()) + 1) for m in re.finditer(pattern, text, re.M)]

    defined = dict(find(r"^DOHLE_DEFINE_RULE\((\w+)\)", texts[SAFETY_RULES]))
    used, disabled = set(), set()
    for name, line in find(r"^(\w+) ", texts[REVERTED_FIXES]):
        disabled.add(name)
        if name not in defined:
            yield Finding("safety rules", REVERTED_FIXES, line, f"{SAFETY_RULES} has no rule named {name}.")
    for path, text in texts.items():
        # The test of the macro itself proves nothing about the rules that it takes as examples.
        if not path.endswith(CODE) or path == "lib/base/rule_test.cc":
            continue
        text = strip_cc(text)
        if is_test(path):
            disabled.update(re.findall(r"\bRuleId::(\w+)", text))
            continue
        used.update(re.findall(r"\bDOHLE_RULE\((\w+)\)", text))
        for name, line in find(r"\bDOHLE_CHECK\([^;]*\bDOHLE_RULE\((\w+)\)", text):
            message = (
                "The text of this assertion would put the rule's name into the released programs. "
                f"Write `if (DOHLE_RULE({name})) DOHLE_CHECK(...)` instead."
            )
            yield Finding("safety rules", path, line, message)
    for name, line in defined.items():
        if name not in used:
            message = f"No production code uses DOHLE_RULE({name}). Remove the rule from this list."
            yield Finding("safety rules", SAFETY_RULES, line, message)
        if name not in disabled:
            message = (
                f"No test disables the rule {name}. Add a test with RuleId::{name} or a seed in "
                f"{REVERTED_FIXES}, or apply the rule unconditionally and remove it from this list."
            )
            yield Finding("safety rules", SAFETY_RULES, line, message)


def check_all(texts):
    """Applies all rules and returns (findings, remarks)."""
    findings = []
    for check in (
        check_layers,
        check_cycles,
        check_directory_cycles,
        check_test_support,
        check_third_party,
        check_split_classes,
        check_friends,
        check_patterns,
        check_headers,
        check_assertions,
        check_safety_rules,
    ):
        findings += check(texts)
    too_long, remarks = check_sizes(texts)
    return findings + too_long, remarks
