"""Runs private instances of Dovecot and Postfix on loopback, and plays the customers who use them.

Postfix hands the mail for example.com and example.net to Dovecot, and has no transport for any other. The users are
support@example.com and kim, sam and robot at example.net. Their password, and the OAuth client's secret and refresh
token, is "a-secret". Mail to another user at example.net bounces.

Each line of input is a JSON array with a method of `MailServers`, at first `start`, and its
arguments, and is answered with one line. The servers stop at the end of the input. Postfix needs root.
"""

import contextlib
import ctypes
import email
import email.policy
import imaplib
import json
import os
import re
import secrets
import shutil
import signal
import smtplib
import socket
import socketserver
import subprocess
import sys
import tempfile
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import parse_qs, urlsplit

INBOX = "support@example.com"
USERS = [INBOX, "kim@example.net", "sam@example.net", "robot@example.net"]
SECRET = "a-secret"
PR_SET_CHILD_SUBREAPER = 36

# Debian 12 has Dovecot 2.3, and Debian 13 has 2.4, which renamed these settings.
DOVECOT_2_3_CONF = """
ssl_cert = <{folder}/server.pem
ssl_key = <{folder}/server.pem
mail_location = maildir:{folder}/mail/%n
passdb {{
  driver = passwd-file
  mechanisms = plain login
  args = {folder}/users
}}
passdb {{
  driver = oauth2
  mechanisms = xoauth2
  args = {folder}/oauth2.conf
}}
userdb {{
  driver = passwd-file
  args = {folder}/users
  default_fields = uid=nobody gid=nogroup home={folder}/mail/%n
}}
"""

DOVECOT_2_4_CONF = """
dovecot_config_version = 2.4.0
dovecot_storage_version = 2.4.0
ssl_server_cert_file = {folder}/server.pem
ssl_server_key_file = {folder}/server.pem
mail_driver = maildir
mail_home = {folder}/mail/%{{user | username}}
mail_path = ~
mail_uid = nobody
mail_gid = nogroup
passwd_file_path = {folder}/users
passdb passwd-file {{
}}
userdb passwd-file {{
}}
oauth2 {{
  introspection_mode = get
  introspection_url = http://127.0.0.1:{token}/?
  username_attribute = email
}}
"""

DOVECOT_CONF = """
base_dir = {folder}/run
state_dir = {folder}/run
instance_name = {name}
log_path = {folder}/dovecot.log
protocols = imap lmtp
listen = 127.0.0.1
hostname = mail.example.com
postmaster_address = postmaster@example.com
auth_mechanisms = plain login xoauth2
auth_failure_delay = 0
mail_fsync = never
service anvil {{
  unix_listener anvil-auth-penalty {{
    mode = 0
  }}
}}
service imap-login {{
  inet_listener imap {{
    port = {imap}
  }}
  inet_listener imaps {{
    port = {imaps}
  }}
}}
service auth {{
  unix_listener postfix-auth {{
    mode = 0666
  }}
}}
protocol imap {{
  imap_capability = {capability}
}}
"""

POSTFIX_MAIN_CF = """
compatibility_level = 3.6
queue_directory = {folder}/queue
data_directory = {folder}/data
maillog_file = {folder}/postfix.log
maillog_file_prefixes = {folder}
myhostname = mail.example.com
mydestination =
mynetworks = 127.0.0.1
inet_interfaces = 127.0.0.1
inet_protocols = ipv4
alias_maps =
message_size_limit = 60000000
default_transport = error:this server relays nothing
relay_transport = error:this server relays nothing
virtual_mailbox_domains = example.com example.net
virtual_transport = lmtp:unix:{folder}/run/lmtp
smtp_dns_support_level = disabled
smtpd_peername_lookup = no
smtpd_relay_restrictions = reject_unauth_destination
smtpd_recipient_restrictions = check_recipient_access inline:{{ {{ closed@example.net = 550 5.2.1 Mailbox closed }} }}
smtpd_end_of_data_restrictions = check_policy_service inet:127.0.0.1:{policy}
smtpd_tls_security_level = may
smtpd_tls_chain_files = {folder}/server.pem
smtpd_sasl_auth_enable = yes
smtpd_sasl_type = dovecot
smtpd_sasl_path = {folder}/run/postfix-auth
"""

# The first port takes the customers' mail, and the others only that of a user who has logged in.
POSTFIX_MASTER_CF = """
127.0.0.1:{smtp} inet n - n - - smtpd
127.0.0.1:{submission} inet n - n - - smtpd
  -o smtpd_client_restrictions=permit_sasl_authenticated,reject
127.0.0.1:{submissions} inet n - n - - smtpd
  -o smtpd_client_restrictions=permit_sasl_authenticated,reject -o smtpd_tls_wrappermode=yes
cleanup unix n - n - 0 cleanup
qmgr unix n - n 300 1 qmgr
tlsmgr unix - - n - 1 tlsmgr
rewrite unix - - n - - trivial-rewrite
bounce unix - - n - 0 bounce
defer unix - - n - 0 bounce
trace unix - - n - 0 bounce
proxymap unix - - n - - proxymap
error unix - - n - - error
lmtp unix - - n - - lmtp
anvil unix - - n - 1 anvil
scache unix - - n - 1 scache
postlog unix-dgram n - n - 1 postlogd
"""


class TokenEndpoint(BaseHTTPRequestHandler):
    """Issues access tokens to Cordboard, and confirms them to Dovecot."""

    def do_POST(self) -> None:
        """Answers a token request."""
        body = self.rfile.read(int(self.headers["Content-Length"])).decode()
        form = {name: values[0] for name, values in parse_qs(body).items()}
        if form.get("client_secret") != SECRET or form.get("refresh_token", SECRET) != SECRET:
            return self._respond(400, {"error": "invalid_client"})
        # Microsoft's tokens do not fit on an SMTP command line.
        token = secrets.token_hex(600)
        self.server.grants[token] = form["grant_type"]
        self._respond(200, {"access_token": token, "expires_in": 3600})

    def do_GET(self) -> None:
        """Answers Dovecot's question about a token."""
        if urlsplit(self.path).query in self.server.grants:
            return self._respond(200, {"email": INBOX})
        self._respond(401, {"error": "invalid_token"})

    def _respond(self, status: int, value: object) -> None:
        body = json.dumps(value).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: object) -> None:
        """Logs nothing."""


class PolicyService(socketserver.StreamRequestHandler):
    """Tells Postfix what to do with an e-mail of the inbox that it has received but not yet accepted."""

    def handle(self) -> None:
        """Answers each request of a connection."""
        servers, is_from_inbox = self.server.servers, False
        for line in self.rfile:
            is_from_inbox |= line.strip() == f"sender={INBOX}".encode()
            if line.strip():
                continue
            action = "dunno"
            if is_from_inbox:
                servers.submission_count += 1
                action = "451 4.7.1 Greylisted" if servers.policy == "defer" else action
                while servers.policy == "hold":
                    time.sleep(0.02)
            self.wfile.write(f"action={action}\n\n".encode())
            is_from_inbox = False


def _serve(server: socketserver.BaseServer) -> socketserver.BaseServer:
    server.daemon_threads = True
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return server


def _wait_for_port(process: subprocess.Popen, port: int) -> None:
    while process.poll() is None:
        with socket.socket() as probe:
            if probe.connect_ex(("127.0.0.1", port)) == 0:
                return
        time.sleep(0.02)
    raise RuntimeError(f"{process.args[0]} has exited")


def _children() -> list[int]:
    children = []
    for process in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            if b"\nPPid:\t%d\n" % os.getpid() in (process / "status").read_bytes():
                children.append(int(process.name))
    return children


class MailServers:
    """The servers, and what a test can do with them."""

    def __init__(self, folder: Path) -> None:
        """Starts the token endpoint and the policy service."""
        self.folder, self.processes = folder, {}
        self.policy, self.submission_count = "accept", 0
        self.tokens = _serve(ThreadingHTTPServer(("127.0.0.1", 0), TokenEndpoint))
        self.tokens.grants = {}
        self.policy_service = _serve(socketserver.ThreadingTCPServer(("127.0.0.1", 0), PolicyService))
        self.policy_service.servers = self

    def start(self, first_port: int, certificate: str, has_idle: bool) -> dict[str, int]:
        """Starts Dovecot and Postfix on five consecutive ports, and returns all ports."""
        names = ["imap", "imaps", "smtp", "submission", "submissions"]
        self.ports = {name: first_port + index for index, name in enumerate(names)}
        self.ports |= {"token": self.tokens.server_port, "policy": self.policy_service.server_address[1]}
        capability = "IMAP4rev1 AUTH=PLAIN STARTTLS" + " IDLE" * has_idle
        values = {**self.ports, "folder": self.folder, "name": self.folder.name, "capability": capability}

        is_2_3 = subprocess.check_output(["/usr/sbin/dovecot", "--version"]).startswith(b"2.3.")
        dovecot_conf = (DOVECOT_2_3_CONF if is_2_3 else DOVECOT_2_4_CONF) + DOVECOT_CONF

        self.folder.chmod(0o755)
        queues = ["", "active", "bounce", "defer", "deferred", "incoming", "pid", "private", "public", "trace"]
        for name in ["data", "mail", *(f"queue/{queue}" for queue in queues)]:
            (self.folder / name).mkdir()
            shutil.chown(self.folder / name, "nobody" if name == "mail" else "postfix")
        for name, text in {
            "server.pem": certificate,
            "users": "".join(f"{user}:{{PLAIN}}{SECRET}::::::\n" for user in USERS),
            "oauth2.conf": f"tokeninfo_url = http://127.0.0.1:{self.ports['token']}/?\nusername_attribute = email\n",
            "dovecot.conf": dovecot_conf.format(**values),
            "main.cf": POSTFIX_MAIN_CF.format(**values),
            "master.cf": POSTFIX_MASTER_CF.format(**values),
        }.items():
            (self.folder / name).write_text(text)
            # Postfix waits until its configuration is a few seconds old.
            os.utime(self.folder / name, (0, 0))

        # If Postfix takes a connection without Dovecot's SASL socket, it stops serving that port for a minute.
        self._run("dovecot", ["/usr/sbin/dovecot", "-F", "-c", self.folder / "dovecot.conf"], "imap")
        self._run("postfix", ["/usr/lib/postfix/sbin/master", "-c", self.folder, "-d"], "smtp")
        return self.ports

    def _run(self, name: str, command: list, port: str) -> None:
        self.processes[name] = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=sys.stderr)
        _wait_for_port(self.processes[name], self.ports[port])

    def stop(self) -> None:
        """Stops Dovecot and Postfix."""
        for process in self.processes.values():
            process.terminate()
        for process in self.processes.values():
            process.wait()
        # The servers do not wait for their own children, which this process has now adopted.
        while orphans := _children():
            for pid in orphans:
                os.kill(pid, signal.SIGKILL)
                os.waitpid(pid, 0)

    def _log_in(self, user: str) -> imaplib.IMAP4:
        imap = imaplib.IMAP4("127.0.0.1", self.ports["imap"])
        imap.login(user, SECRET)
        return imap

    def send(self, sender: str, message: str) -> None:
        """Sends an e-mail to the inbox through Postfix."""
        with smtplib.SMTP("127.0.0.1", self.ports["smtp"], "client.example.net") as smtp:
            smtp.sendmail(sender, INBOX, message.replace("\n", "\r\n").encode())

    def append(self, message: str, age_s: int, flags: str | None = None) -> None:
        """Puts an e-mail that arrived some time ago into the inbox's folder."""
        with self._log_in(INBOX) as imap:
            imap.append("INBOX", flags, time.time() - age_s, message.encode())

    def _files(self, user: str) -> list[Path]:
        files = (self.folder / "mail" / user.split("@")[0]).glob("[nc][eu][wr]/*")
        # Appended e-mails can have the same time. A file's name begins with its seconds and microseconds.
        return sorted(files, key=lambda file: (file.stat().st_mtime_ns, *map(int, re.findall(r"\d+", file.name)[:2])))

    def received(self, user: str) -> list[dict]:
        """Returns a user's e-mails in the order of their arrival, as Python's parser reads them."""
        emails = []
        for file in self._files(user):
            message = email.message_from_bytes(file.read_bytes(), policy=email.policy.default)
            attachments = {
                part.get_filename(): part.get_payload(decode=True).decode()
                for part in message.iter_attachments()
                if part.get_filename()
            }
            headers = {name.lower(): str(value).strip() for name, value in message.items()}
            emails.append({**headers, "text": message.get_body().get_content().strip(), "attachments": attachments})
        return emails

    def renumber(self, message: str) -> None:
        """Deletes the folder's index and its oldest e-mail, and adds one. That gets a UID which was in use."""
        validity = self._uid_validity()
        subprocess.run(
            ["/usr/bin/doveadm", "-c", self.folder / "dovecot.conf", "kick", INBOX], stdout=sys.stderr, check=True
        )
        maildir = self.folder / "mail" / "support"
        for file in [self._files(INBOX)[0], maildir / "dovecot-uidlist", *maildir.glob("dovecot*.index*")]:
            file.unlink()
        self.append(message, 0)
        assert self._uid_validity() != validity

    def _uid_validity(self) -> list[bytes]:
        with self._log_in(INBOX) as imap:
            imap.select(readonly=True)
            return imap.response("UIDVALIDITY")[1]

    def set_readable(self, index: int, is_readable: bool) -> None:
        """Keeps Dovecot from reading one of the inbox's e-mails, or allows it again."""
        self._files(INBOX)[index].chmod(0o600 if is_readable else 0)

    def set_policy(self, policy: str) -> None:
        """Makes Postfix `accept`, `defer` or `hold` the inbox's e-mails."""
        self.policy = policy

    def submissions(self) -> int:
        """Returns how often the inbox has sent Postfix a whole e-mail."""
        return self.submission_count

    def grants(self) -> list[str]:
        """Returns the grant type of each access token."""
        return list(self.tokens.grants.values())

    def logs(self) -> str:
        """Returns the logs of Dovecot and Postfix."""
        return "".join(file.read_text() for file in self.folder.glob("*.log"))


def main() -> None:
    """Runs the methods on the standard input."""
    if os.geteuid() != 0:
        os.execvp("sudo", ["sudo", "--non-interactive", sys.executable, *sys.argv])
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    # The paths of the servers' sockets must be short.
    with tempfile.TemporaryDirectory(prefix="mail-", dir="/tmp") as folder:
        servers = MailServers(Path(folder))
        try:
            for line in sys.stdin:
                method, *arguments = json.loads(line)
                print(json.dumps(getattr(servers, method)(*arguments)), flush=True)
        except Exception:
            print(servers.logs(), file=sys.stderr)
            raise
        finally:
            servers.stop()


main()
