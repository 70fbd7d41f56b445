# SPDX-License-Identifier: Apache-2.0
"""A MySQL or MariaDB server with stored code, and clients that keep it busy."""
import contextlib
import pathlib
import subprocess

from .databases import KINDS, PASSWORD
from .hosted_database import MY_USER
from .process import wait_for

WORKER = MY_USER + "; GRANT SELECT, INSERT, EXECUTE, CREATE ROUTINE ON shop.* TO '{{name}}'@'%'"
SHOP = f"""GRANT INSERT, EXECUTE, CREATE ROUTINE ON shop.* TO coffer WITH GRANT OPTION;
    CREATE USER app IDENTIFIED BY '{PASSWORD}', owner@'127.0.0.1'; GRANT ALL ON shop.* TO app, owner@'127.0.0.1';
    CREATE PROCEDURE shop.work(seconds double) SELECT SLEEP(seconds);
    CREATE DEFINER = owner@'127.0.0.1' FUNCTION shop.pause(seconds double) RETURNS int NO SQL RETURN SLEEP(seconds);
    CREATE TABLE shop.log (seconds double);
    CREATE TRIGGER shop.slow BEFORE INSERT ON shop.log FOR EACH ROW SET @slept = SLEEP(NEW.seconds)"""


class Server(KINDS[1]):
    """A MySQL or MariaDB server. By default, performance_schema is on in MySQL and off in MariaDB."""

    def __init__(self, is_default: bool) -> None:
        self.names_logins = is_default == (self.kind == "mysql")
        super().__init__()

    def server(self) -> list[str]:
        return [*super().server(), f"--performance-schema={int(self.names_logins)}"]

    def count(self, condition: str) -> int:
        return int(self.do(f"SELECT count(*) FROM information_schema.processlist WHERE {condition}")[0])


class Workers:
    """Clients that repeat a statement without a pause, until their session ends."""

    def __init__(self, stack: contextlib.ExitStack, folder: pathlib.Path, database: Server, login: tuple[str, str], statement: str, count: int) -> None:
        script = folder / f"{login[0]}.sql"
        script.write_text("SELECT CONNECTION_ID();\n" + f"{statement};\n" * 20000)
        self.database, self.outputs = database, [folder / f"{login[0]}.{number}" for number in range(count)]
        words = [*database.client(*login), "-B", "-n", "--skip-reconnect", "shop"]
        for output in self.outputs:
            client = stack.enter_context(subprocess.Popen(words, stdin=stack.enter_context(script.open()), stdout=stack.enter_context(output.open("w"))))
            stack.callback(client.kill)
        wait_for("all have logged in", lambda: all(output.read_text() for output in self.outputs))
        self.ids = [output.read_text().split()[0] for output in self.outputs]
        stack.callback(self.end)

    def connected(self) -> int:
        return self.database.count(f"id IN ({', '.join(self.ids)})")

    def end(self) -> None:
        for session in self.ids:
            self.database.ask("admin", PASSWORD, f"KILL {session}")

    def wait_until_inside(self) -> None:
        wait_for("all are inside their statement", lambda: self.database.count(f"id IN ({', '.join(self.ids)}) AND state = 'User sleep'") == len(self.ids))

    def assert_all_work(self) -> None:
        sizes = {output: output.stat().st_size for output in self.outputs}
        wait_for("each has run another statement", lambda: all(output.stat().st_size > size for output, size in sizes.items()))
        assert self.connected() == len(self.ids)
