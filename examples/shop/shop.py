"""A small shop. The web process stores orders in PostgreSQL, and wakes the worker through Redis to confirm them."""

import signal
import subprocess
import sys
import threading
from contextlib import suppress
from http.server import BaseHTTPRequestHandler
from socketserver import ThreadingTCPServer

stopping = threading.Event()


def run(*command):
    return subprocess.check_output(command, text=True, timeout=30).strip()


def sql(statement):
    return run("psql", "-Atc", statement)


def redis(*words):
    return run("redis-cli", "-e", "-h", "redis", *words)


class Shop(BaseHTTPRequestHandler):
    def do_GET(self):
        orders = sql("SELECT count(*) FROM orders")
        page = f"Hello from the shop. Orders: {orders}\n".encode()
        self.send_response(200)
        self.send_header("Content-Type", "text/plain")
        self.send_header("Content-Length", str(len(page)))
        self.end_headers()
        self.wfile.write(page)

    def do_POST(self):
        self.rfile.read(min(int(self.headers.get("Content-Length", 0)), 1024))
        sql("INSERT INTO orders DEFAULT VALUES")
        # The order is stored even if Redis is away. The worker then confirms it with the next one.
        with suppress(subprocess.SubprocessError):
            redis("RPUSH", "orders", "1")
        self.do_GET()


def web():
    ThreadingTCPServer.allow_reuse_address = True
    with ThreadingTCPServer(("0.0.0.0", 8000), Shop) as server:
        threading.Thread(target=server.serve_forever).start()
        stopping.wait()
        server.shutdown()


def servers_are_up():
    try:
        run("pg_isready")
        redis("PING")
    except subprocess.SubprocessError:
        return False
    return True


def worker():
    order = failed = None
    while not stopping.is_set():
        try:
            order = order or redis("BLPOP", "orders", "2")
            if order:
                sql("INSERT INTO confirmations SELECT id FROM orders ON CONFLICT DO NOTHING")
            order = failed = None
        except subprocess.SubprocessError as error:
            # Keep the order and wait out an outage. Crash on any other error, such as a wrong password.
            # Only a second failure tells them apart, because the outage may have just ended.
            if isinstance(error, subprocess.CalledProcessError) and error.cmd == failed and servers_are_up():
                raise
            failed = error.cmd
            print("Waiting for PostgreSQL and Redis", file=sys.stderr)
            while not servers_are_up() and not stopping.wait(1):
                pass


# On SIGTERM, finish the open requests or the current order, and then exit.
signal.signal(signal.SIGTERM, lambda *_: stopping.set())
{"web": web, "worker": worker}[sys.argv[1]]()
