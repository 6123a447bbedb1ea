# Pays invoices. The bug: it repeats a transaction after a connection error, although the commit may have succeeded.
import time
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import psycopg2

PRICE = 2500


def pay(account, invoice):
    with closing(psycopg2.connect(host="db", user="postgres", connect_timeout=5)) as db, db, db.cursor() as sql:
        sql.execute("select cents from accounts where name = %s for update", [account])
        if sql.fetchone()[0] < PRICE:
            return 402
        sql.execute("update accounts set cents = cents - %s where name = %s", [PRICE, account])
        sql.execute("insert into payments (invoice, cents) values (%s, %s)", [invoice, PRICE])
        return 201


def pay_with_retries(account, invoice):
    for _ in range(5):
        try:
            return pay(account, invoice)
        except psycopg2.Error as error:
            print("trying again:", error)
            time.sleep(2)
    return 503


class Api(BaseHTTPRequestHandler):
    def do_POST(self):
        _, account, _, invoice = self.path.split("/")
        self.send_response(pay_with_retries(account, invoice))
        self.end_headers()


ThreadingHTTPServer(("0.0.0.0", 8000), Api).serve_forever()
