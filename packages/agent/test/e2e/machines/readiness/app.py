# SPDX-License-Identifier: MPL-2.0
# Stores a row for each POST, and responds with its release. It starts slowly, and is broken while /tmp/broken exists.
import os
import subprocess
import time

release = os.environ["RELEASE"]
time.sleep(2)


def app(request, respond):
    request["wsgi.input"].read()
    if release == "bad" or os.path.exists("/tmp/broken"):
        respond("500 Out Of Order", [])
        return [b"broken"]
    if request["REQUEST_METHOD"] == "POST":
        subprocess.run(["psql", "-qc", "INSERT INTO orders DEFAULT VALUES"], check=True)
    respond("200 OK", [])
    return [release.encode()]
