# SPDX-License-Identifier: Apache-2.0
"""The PostgreSQL database of the manual's examples, at db.example.com."""
import pathlib

from lib.certs import Authority
from lib.databases import KINDS
from lib.process import wait_for
from lib.replicated import Standby
from lib.wire import Wire


class ShopDatabase:
    def __init__(self, folder: pathlib.Path, host: str) -> None:
        self.authority = Authority(folder, names=["db.example.com"])
        self.primary = KINDS[0](self.authority)
        self.replica: Standby | None = None
        self.address = Wire(self.primary.port, host, 5432)
        self.primary.do("CREATE DATABASE shop")
        self.primary.database = "shop"
        self.primary.do(f"{self.primary.shop}; {self.primary.least_rights}; CREATE ROLE billing LOGIN IN ROLE shop_reader ADMIN coffer")

    def fall_behind(self) -> None:
        """From now on there is a replica, which receives nothing more."""
        self.replica = Standby(self.primary, self.authority)
        self.replica.do("ALTER SYSTEM SET primary_conninfo = ''")
        self.replica.do("SELECT pg_reload_conf()")
        wait_for("replication has stopped", lambda: not self.replica.do("SELECT pid FROM pg_stat_wal_receiver"), timeout=60, every=0.3)

    def fail_over(self) -> None:
        self.primary.close()
        self.primary, self.replica = self.replica, None
        self.address.target_port = self.primary.port
        self.address.heal()
        assert self.primary.do("SELECT pg_promote()") == ["t"]

    def close(self) -> None:
        self.address.stop()
        for server in filter(None, (self.primary, self.replica)):
            server.close()
