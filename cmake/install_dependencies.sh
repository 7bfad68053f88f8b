#!/usr/bin/env bash
# Installs the packages of the named groups in dependencies.txt that are missing.
#
#   cmake/install_dependencies.sh build test     # installs what the groups `build` and `test` need
#   cmake/install_dependencies.sh --list build   # only prints the missing packages, and fails if there are any
#
# On a system with apt, the script installs the packages as root or with sudo. On other systems it prints them and fails.
# It prints nothing if nothing is missing.
set -euo pipefail

table=$(dirname "$0")/dependencies.txt
only_list=
if [[ ${1:-} == --list ]]; then
  only_list=1
  shift
fi
groups=$(awk '/^[a-z]/ && !seen[$1]++ { printf " %s", $1 }' "$table")
for group in "${@:-}"; do
  if [[ -z $group || "$groups " != *" $group "* ]]; then
    echo "Usage: install_dependencies.sh [--list] GROUP...  The groups are:$groups." >&2
    exit 2
  fi
done

has_apt() { command -v apt-get >/dev/null && command -v dpkg-query >/dev/null; }

# Succeeds if the file exists below one of the usual directories for headers and libraries. The name may be a pattern.
has_file() {
  local root
  for root in /usr/include /usr/local/include "/usr/include/$(uname -m)-linux-gnu" /usr/lib /usr/lib64 /usr/local/lib; do
    compgen -G "$root/$1" >/dev/null && return
  done
  return 1
}

installed=
if has_apt; then
  # dpkg-query fails if it does not know one of the packages, and still reports the others.
  mapfile -t packages < <(awk '/^[a-z]/ { print $2 }' "$table")
  installed=$(dpkg-query --show --showformat ' ${Package}=${db:Status-Status} ' "${packages[@]}" 2>/dev/null || true)
fi

missing=()
while read -r group package probe; do
  [[ " $* " == *" $group "* && " ${missing[*]} " != *" $package "* && $installed != *" $package=installed "* ]] || continue
  case $probe in
    compiler:*) [[ -n ${CXX:-} ]] || command -v "${probe#compiler:}" >/dev/null || missing+=("$package") ;;
    cmd:*) command -v "${probe#cmd:}" >/dev/null || missing+=("$package") ;;
    file:*) ! has_apt && has_file "${probe#file:}" || missing+=("$package") ;;
  esac
done < <(grep '^[a-z]' "$table")

[[ ${#missing[@]} -gt 0 ]] || exit 0
if [[ -n $only_list ]]; then
  printf '%s\n' "${missing[@]}"
  exit 1
fi
if ! has_apt; then
  echo "Dohle cannot install its dependencies, because this system has no apt. Install the equivalents of these Debian" >&2
  echo "packages and try again, or build the images with the Containerfile (see docs/installation.md):" >&2
  printf '  %s\n' "${missing[@]}" >&2
  exit 1
fi
as_root=()
if [[ $(id -u) -ne 0 ]]; then
  if ! command -v sudo >/dev/null; then
    echo "Dohle cannot install its dependencies, because sudo is not available. Run this command as root and try again:" >&2
    echo "  apt-get install --no-install-recommends ${missing[*]}" >&2
    exit 1
  fi
  as_root=(sudo)
  [[ -t 0 ]] || as_root=(sudo -n)
fi
echo "Installing ${missing[*]}"
apt=("${as_root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get -qq -o Dpkg::Use-Pty=0 -o DPkg::Lock::Timeout=300)
"${apt[@]}" update
"${apt[@]}" install -y --no-install-recommends "${missing[@]}" </dev/null
