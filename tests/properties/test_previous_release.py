# SPDX-License-Identifier: Apache-2.0
"""What generated policies allow, beside the previous release."""
import contextlib
from typing import Any

import pytest

from lib import released
from lib.node import Node

from .contest import SEEDS, generated
from .exceptions import Exceptions, merged
from .framework import Body, exceeds

pytestmark = pytest.mark.coffer_only


def has_exception(rules: list[Body]) -> bool:
    """A denial, a control group, or a rule that lacks a capability of a wider one in its policy."""
    every = merged(rules)
    return any(rule.is_guard for rule in every) or any(
        narrow.rank() > wide.rank() and narrow.by_policy.keys() & wide.by_policy.keys() and wide.capabilities - narrow.capabilities
        for narrow in every for wide in every)


@pytest.mark.parametrize("seed", SEEDS)
def test_a_token_gains_nothing_and_loses_only_by_an_exception(coffer: Node, nodes: Any, seed: int) -> None:
    kept = lost = 0
    with contextlib.ExitStack() as cleanup:
        before, after = Exceptions(nodes.released(released.PREVIOUS), cleanup), Exceptions(coffer, cleanup)
        for case in generated(Exceptions, seed):
            old, new = before.run(**case), after.run(**case)
            assert not exceeds(new, old), case
            assert new == old or has_exception(**case), case
            kept, lost = kept + (not has_exception(**case)), lost + (new != old)
    assert kept > 10 and lost > 10
