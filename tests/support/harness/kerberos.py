"""Runs a KDC of MIT Kerberos on a free port, without root and without files outside its directory."""

import os
import shutil
import socket
import subprocess
import sys

from .broker import free_port
from .process import Failure, die_with_parent, run
from .scenario import eventually

REALM = "DOHLE.TEST"

# Prints the first token for the principal in argv[1], without asking for mutual authentication.
_FIRST_TOKEN = """
import ctypes as c, sys
class Buffer(c.Structure):
    _fields_ = [("length", c.c_size_t), ("value", c.c_void_p)]
gss, text = c.CDLL("libgssapi_krb5.so.2"), c.create_string_buffer(sys.argv[1].encode())
minor, name, context, token = c.c_uint(), c.c_void_p(), c.c_void_p(), Buffer()
assert gss.gss_import_name(
    c.byref(minor), c.byref(Buffer(len(text.value), c.addressof(text))), None, c.byref(name)) == 0
assert gss.gss_init_sec_context(
    c.byref(minor), None, c.byref(context), name, None, 0, 0, None, None, None,
    c.byref(token), None, None) == 0
print(c.string_at(token.value, token.length).hex())
"""


def _program(name, package):
    path = shutil.which(name, path=f"{os.environ['PATH']}:/usr/sbin")
    if not path:
        raise Failure(f"{name} is not installed (Debian package {package})")
    return path


def jaas(keytab, principal):
    return (
        "com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true "
        f'keyTab="{keytab}" principal="{principal}@{REALM}";'
    )


class Kdc:
    """The KDC runs while the object is used as a context manager."""

    def __init__(self, directory):
        directory.mkdir(parents=True)
        self.directory = directory
        self.port = free_port()
        self.config = directory / "krb5.conf"
        self.config.write_text(
            f"[libdefaults]\ndefault_realm = {REALM}\nudp_preference_limit = 1\ndns_lookup_kdc = false\n"
            "rdns = false\n"
            f'dns_canonicalize_hostname = false\nqualify_shortname = ""\n[realms]\n{REALM} = {{\n'
            f"kdc = 127.0.0.1:{self.port}\n}}\n"
        )
        profile = directory / "kdc.conf"
        profile.write_text(
            f"[kdcdefaults]\nkdc_listen = 127.0.0.1:{self.port}\nkdc_tcp_listen = 127.0.0.1:{self.port}\n"
            f"[realms]\n{REALM} = {{\n"
            f"database_name = {directory}/principals\nkey_stash_file = {directory}/stash\n}}\n[logging]\n"
            f"default = FILE:{directory}/kdc.log\n"
        )
        self._environment = {**os.environ, "KRB5_CONFIG": str(self.config), "KRB5_KDC_PROFILE": str(profile)}
        self._process = None
        run([_program("kdb5_util", "krb5-kdc"), "create", "-s", "-P", "master"], env=self._environment)

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.stop()

    def start(self):
        self._process = subprocess.Popen(
            [_program("krb5kdc", "krb5-kdc"), "-n"],
            env=self._environment,
            stderr=subprocess.DEVNULL,
            preexec_fn=die_with_parent,
        )
        eventually(self._listens, "the KDC listens")

    def _listens(self):
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.port)) == 0

    def stop(self):
        self._process.kill()
        self._process.wait()

    def signal(self, number):
        self._process.send_signal(number)

    def admin(self, *words):
        run([_program("kadmin.local", "krb5-admin-server"), *words], env=self._environment)

    def add(self, principal, keytab=None):
        """Creates a principal, and returns the path of a keytab with its keys."""
        self.admin("addprinc", "-randkey", principal)
        return self.new_key(principal, keytab)

    def new_key(self, principal, keytab=None):
        """Changes the key of a principal, adds it to the keytab, and returns the path of the keytab."""
        keytab = keytab or self.directory / f"{principal.replace('/', '_')}.keytab"
        self.admin("ktadd", "-k", keytab, principal)
        return keytab

    def log_in(self, principal, keytab):
        """Returns the environment for a program that uses a new ticket of the principal."""
        environment = {**self._environment, "KRB5CCNAME": f"FILE:{keytab}.tickets"}
        run([_program("kinit", "krb5-user"), "-k", "-t", keytab, principal], env=environment)
        return environment


def first_token(environment, service):
    """Returns a new KRB_AP_REQ for the principal `service`. `environment` is a result of Kdc.log_in()."""
    return bytes.fromhex(run([sys.executable, "-c", _FIRST_TOKEN, service], env=environment)[1])
