# SPDX-License-Identifier: Apache-2.0
"""moto's server, with one correction: like AWS, it takes AssumeRoleWithWebIdentity without a signature."""
from moto.server import main
from moto.sts.responses import TokenResponse

authorize = TokenResponse._authenticate_and_authorize_normal_action


def authorize_unless_web_identity(call: TokenResponse, resource: str = "*") -> None:
    if call._get_action() != "AssumeRoleWithWebIdentity":
        authorize(call, resource)


TokenResponse._authenticate_and_authorize_normal_action = authorize_unless_web_identity
main()
