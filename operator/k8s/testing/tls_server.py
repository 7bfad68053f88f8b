"""An HTTPS server for the tests of certificates.

The server responds to a GET with an object that is named after the client's certificate. A GET for the object
"broken" returns status 503. A watch delivers one event after the next successful GET.

    tls_server.py PORT_FILE CERTIFICATE KEY CLIENT_CA

The server writes its port to PORT_FILE, which is a pipe, and exits when its standard input is closed. If
CLIENT_CA is empty, the server does not request a client certificate.
"""

import http.server
import json
import os
import ssl
import sys
import threading


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True  # Otherwise each body waits 40 ms for the acknowledgement of its headers.
    asked = threading.Event()

    def do_GET(self):
        if "watch=true" in self.path:
            self.watch()
            return
        if self.path.endswith("/broken"):
            self.send_response(503)
            self.send_header("Content-Length", "0")
            self.end_headers()
            return
        certificate = self.connection.getpeercert() or {}
        names = [
            value for part in certificate.get("subject", ()) for key, value in part if key == "commonName"
        ]
        body = json.dumps({"metadata": {"name": (names or ["nobody"])[0]}}).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)
        self.asked.set()

    def watch(self):
        self.asked.clear()
        self.send_response(200)
        self.send_header("Transfer-Encoding", "chunked")
        self.end_headers()
        self.asked.wait()
        line = json.dumps({"type": "MODIFIED", "object": {"metadata": {"name": "x"}}}).encode() + b"\n"
        self.wfile.write(b"%x\r\n%s\r\n0\r\n\r\n" % (len(line), line))

    def log_message(self, *_):
        pass


def main():
    port_file, certificate, key, client_ca = sys.argv[1:]
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate, key)
    if client_ca:
        context.load_verify_locations(client_ca)
        context.verify_mode = ssl.CERT_REQUIRED
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    # Do the handshake on the connection's own thread, so that it cannot block accept().
    server.socket = context.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
    server.handle_error = lambda *_: None
    threading.Thread(target=server.serve_forever, daemon=True).start()
    with open(port_file, "w") as out:
        print(server.server_address[1], file=out)
    sys.stdin.read()
    os._exit(0)


main()
