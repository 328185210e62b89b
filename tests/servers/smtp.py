"""An SMTP test server that requires STARTTLS and a password or XOAUTH2. It saves each e-mail as JSON and an attachment.

The recipient `gone` is rejected permanently, and the recipient `busy` is accepted only on the second attempt. The first
attempt for `relayed` is denied as Postfix denies relaying, and the first attempt for `new` as an unknown recipient.
"""

import argparse
import asyncio
import base64
import json
import ssl
from email import message_from_bytes, policy
from functools import partial
from pathlib import Path
from urllib.parse import parse_qsl

from aiosmtpd.smtp import SMTP, AuthResult, Envelope, LoginPassword, Session

FIRST_REPLIES = {
    "busy": "451 4.3.2 come again",
    "relayed": "554 5.7.1 Relay access denied",
    "new": "550 5.1.1 this mailbox does not exist yet",
}
# The access token for each OAuth grant. Microsoft's tokens are too long for an SMTP command line, and Google's are not.
ACCESS_TOKENS = {"client_credentials": "m" * 2000, "refresh_token": "g" * 200}


class Mailbox:
    """An SMTP handler that saves e-mails to a folder."""

    def __init__(self, folder: Path) -> None:
        """Start with no known recipients and no e-mails."""
        self.folder, self.seen_recipients, self.received = folder, set[str](), 0

    async def auth_XOAUTH2(self, server: SMTP, arguments: list[str]) -> AuthResult:  # noqa: N802
        """Check an access token, and report a failure as a challenge, as Gmail does."""
        response = base64.b64decode(arguments[1]) if len(arguments) > 1 else await server.challenge_auth("")
        valid = response in [f"user=cordboard\1auth=Bearer {token}\1\1".encode() for token in ACCESS_TOKENS.values()]
        if not valid:
            await server.challenge_auth('{"status":"401"}')
        return AuthResult(success=valid, handled=False)

    async def handle_RCPT(  # noqa: N802
        self, server: SMTP, session: Session, envelope: Envelope, address: str, options: list[str]
    ) -> str:
        """Accept, defer or reject a recipient."""
        first_attempt = address not in self.seen_recipients
        self.seen_recipients.add(address)
        if address.startswith("gone@"):
            return "550 5.1.1 nobody has this name"
        if first_attempt and (reply := FIRST_REPLIES.get(address.partition("@")[0])):
            return reply
        envelope.rcpt_tos.append(address)
        return "250 OK"

    async def handle_DATA(self, server: SMTP, session: Session, envelope: Envelope) -> str:  # noqa: N802
        """Save the e-mail and its attachment, if it has one."""
        mail = message_from_bytes(envelope.content, policy=policy.default)
        text = mail.get_body(["plain"])
        self.received += 1
        path = self.folder / str(self.received)
        attachment_name = None
        for file in mail.iter_attachments():
            attachment_path = path.with_suffix(Path(file.get_filename()).suffix)
            attachment_path.write_bytes(file.get_payload(decode=True))
            attachment_name = attachment_path.name
        summary = {
            "to": envelope.rcpt_tos,
            "id": mail["Message-ID"],
            "subject": mail["Subject"],
            "text": text.get_content(),
            "file": attachment_name,
        }
        part = path.with_suffix(".part")
        part.write_text(json.dumps(summary))
        # The rename is atomic, so readers never see a partial file.
        part.rename(path.with_suffix(".json"))
        return "250 OK"


class LongLineSMTP(SMTP):
    """An SMTP session that accepts authentication responses of the length that RFC 4954 recommends."""

    line_length_limit = 12288


async def issue_token(secret: str, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    """Answer one request to the OAuth token endpoint. `secret` is the client secret and the refresh token."""
    head = (await reader.readuntil(b"\r\n\r\n")).decode().lower()
    length = int(head.partition("content-length:")[2].split()[0])
    form = dict(parse_qsl((await reader.readexactly(length)).decode()))
    valid = form.get("client_secret") == secret and form.get("refresh_token", secret) == secret
    body = json.dumps({"access_token": ACCESS_TOKENS[form["grant_type"]] if valid else "invalid", "expires_in": 3599})
    writer.write(f"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
    writer.close()


def main() -> None:
    """Serve SMTP connections until the process is stopped."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--folder", type=Path, required=True, help="directory in which received e-mails are saved")
    parser.add_argument("--certificate", type=Path, required=True, help="PEM file with the TLS certificate and its key")
    parser.add_argument("--password", required=True, help="SMTP password and OAuth secrets of the user `cordboard`")
    args = parser.parse_args()
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    tls.load_cert_chain(args.certificate)
    mailbox = Mailbox(args.folder)

    def authenticate(
        server: SMTP, session: Session, envelope: Envelope, mechanism: str, data: LoginPassword
    ) -> AuthResult:
        valid = (data.login, data.password) == (b"cordboard", args.password.encode())
        return AuthResult(success=valid, handled=valid)

    def create_protocol() -> SMTP:
        return LongLineSMTP(
            mailbox, tls_context=tls, require_starttls=True, authenticator=authenticate, auth_required=True, loop=loop
        )

    loop = asyncio.new_event_loop()
    server = loop.run_until_complete(loop.create_server(create_protocol, "127.0.0.1", 0))
    tokens = loop.run_until_complete(asyncio.start_server(partial(issue_token, args.password), "127.0.0.1", 0))
    (args.folder / "token-url").write_text(f"http://127.0.0.1:{tokens.sockets[0].getsockname()[1]}/token")
    print("listens", server.sockets[0].getsockname()[1], flush=True)
    loop.run_forever()


if __name__ == "__main__":
    main()
