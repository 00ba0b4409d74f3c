"""Inserts rows over one connection with default settings, and reports each acknowledged one to the laptop."""

import os
import socket
import time

import psycopg2

laptop = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
while True:
    try:
        connection = psycopg2.connect(os.environ["DATABASE_URL"])
        connection.autocommit = True
        while True:
            row = os.urandom(6).hex()
            connection.cursor().execute("INSERT INTO ledger VALUES (%s)", [row])
            laptop.sendto(row.encode(), ("10.0.0.50", 8098))
            time.sleep(0.1)
    except (psycopg2.Error, OSError) as error:
        print(time.strftime("%X"), str(error).partition("\n")[0], flush=True)
        time.sleep(0.5)
