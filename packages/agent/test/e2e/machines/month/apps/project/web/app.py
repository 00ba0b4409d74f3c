"""Stores numbered rows in PostgreSQL, and reports its own code and environment. /app/code has a number and a flaw."""

import ctypes
import json
import os
import signal
import socket
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler
from socketserver import ThreadingTCPServer

code, flaw = open("/app/code").read().split()
pq = ctypes.CDLL("libpq.so.5")
pq.PQconnectdb.restype = pq.PQexec.restype = ctypes.POINTER(ctypes.c_char)
pq.PQgetvalue.restype = pq.PQerrorMessage.restype = ctypes.c_char_p
idle = []


def sql(statement):
    """Runs a statement that is safe to repeat. As in a pool, a broken idle connection is replaced."""
    try:
        connection, is_new = idle.pop(), False
    except IndexError:
        connection, is_new = pq.PQconnectdb(b"connect_timeout=8 tcp_user_timeout=5000 keepalives_idle=5 keepalives_interval=1"), True
    result = pq.PQexec(connection, statement.encode())
    has_succeeded = pq.PQresultStatus(result) in (1, 2)
    value = pq.PQgetvalue(result, 0, 0).decode() if pq.PQntuples(result) else ""
    pq.PQclear(result)
    if has_succeeded:
        idle.append(connection)
        return value
    error = pq.PQerrorMessage(connection).decode()
    for each in [connection] + [idle.pop() for _ in idle[:]]:
        pq.PQfinish(each)
    if is_new:
        raise OSError(error)
    return sql(statement)


def health():
    if os.path.exists("/tmp/hiccup"):
        os.remove("/tmp/hiccup")
        raise OSError("one probe fails")
    if flaw.startswith("unhealthy") or os.path.exists("/tmp/sick"):
        raise OSError("unhealthy")


def store(row):
    if os.path.exists("/tmp/sick"):
        raise OSError("sick")
    sql(f"INSERT INTO rows VALUES ({int(row)}) ON CONFLICT DO NOTHING")
    keystore = open("/run/secrets/keystore", "rb").read()[4:].decode()
    return {"team": os.environ["TEAM"], "code": int(code), "key": os.environ["API_KEY"], "keystore": keystore}


def contents():
    return json.loads(sql("""SELECT json_build_object('address', inet_server_addr(), 'rows', ARRAY(SELECT id FROM rows),
        'migrations', ARRAY(SELECT migrations FROM migrations))"""))


def reach(address, seconds):
    try:
        socket.create_connection((address, 5432), float(seconds)).close()
    except OSError:
        return False
    return True


class App(BaseHTTPRequestHandler):
    def do_GET(self):
        name, *arguments = self.path.split("/")[1:]
        try:
            status, body = 200, {"health": health, "store": store, "contents": contents, "reach": reach}[name](*arguments)
        except OSError as error:
            status, body = 500, str(error)
        page = json.dumps(body).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(page)))
        self.end_headers()
        self.wfile.write(page)

    do_POST = do_GET

    def log_message(self, *_):
        pass


def web():
    if flaw == "crash":
        sys.exit("crashed")
    stopping = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stopping.set())
    if stopping.wait(8 if flaw == "slow-start" else 0):
        return
    ThreadingTCPServer.allow_reuse_address = True
    with ThreadingTCPServer(("0.0.0.0", 8000), App) as server:
        threading.Thread(target=server.serve_forever).start()
        stopping.wait()
        server.shutdown()


def migrate():
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("stopped"))
    if flaw == "bad-migration":
        sql("ALTER TABLE missing ADD COLUMN note text")
    run = os.urandom(8).hex()
    sql(f"""CREATE TABLE IF NOT EXISTS rows (id int PRIMARY KEY);
        CREATE TABLE IF NOT EXISTS migrations (run text PRIMARY KEY, code int, done bool);
        INSERT INTO migrations VALUES ('{run}', {code}, false) ON CONFLICT DO NOTHING""")
    time.sleep(12 if flaw == "slow-migration" else 0)
    sql(f"UPDATE migrations SET done = true WHERE run = '{run}'")


{"web": web, "migrate": migrate}[sys.argv[1]]()
