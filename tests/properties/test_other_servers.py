# SPDX-License-Identifier: Apache-2.0
"""The properties against OpenBao, and those that need a database or a directory."""
import pytest

from lib.node import Node

from .contest import SEEDS, check
from .framework import Property
from .subjects import PROPERTIES

pytestmark = [pytest.mark.coffer_only, pytest.mark.parametrize("seed", SEEDS), pytest.mark.heavy]


@pytest.mark.parametrize("subject", [one for one in PROPERTIES if one.in_openbao], ids=lambda one: one.name())
def test_coffer_grants_what_openbao_does(coffer: Node, bao: Node, subject: type[Property], seed: int) -> None:
    check(subject, seed, coffer, bao)


@pytest.mark.parametrize("subject", [one for one in PROPERTIES if not one.is_quick], ids=lambda one: one.name())
def test_coffer_grants_what_the_model_does_with_a_real_service(coffer: Node, subject: type[Property], seed: int) -> None:
    check(subject, seed, coffer)
