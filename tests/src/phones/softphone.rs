//! Lets tests use a real softphone, baresip. Each instance has its configuration in a temporary
//! directory and sends a test tone instead of microphone audio. Tests control it over TCP through
//! baresip's `ctrl_tcp` module.

use std::{
    fs,
    io::{Read as _, Write as _},
    net::{Ipv4Addr, SocketAddr, TcpStream},
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    time::Duration,
};

use anyhow::{Context as _, bail};
use tempfile::TempDir;

use crate::{
    condition_polling::wait_for, port_reservation::ReservedPortRange,
    processes::dev_cluster::DevCluster,
};

/// The directory of baresip's modules on Debian.
const MODULES: &str = "/usr/lib/baresip/modules";
/// Size in bytes of the buffer for reading events from baresip's TCP control connection.
const READ_MAX: usize = 4_096;

/// Frequency of the tone that the softphone sends continuously.
pub const TONE_HZ: u32 = 440;

/// The softphone's SIP transport and media encryption.
#[derive(Clone, Debug)]
pub enum SoftphoneTransport {
    /// Unencrypted SIP over UDP.
    Udp,
    /// Unencrypted SIP over one TCP connection that the softphone opens.
    Tcp,
    /// SIP over TLS with this trusted CA certificate (PEM), and mandatory SRTP.
    Tls(PathBuf),
}

impl SoftphoneTransport {
    fn name(&self) -> &'static str {
        match self {
            Self::Udp => "udp",
            Self::Tcp => "tcp",
            Self::Tls(_) => "tls",
        }
    }

    fn config(&self) -> String {
        match self {
            Self::Udp | Self::Tcp => String::new(),
            Self::Tls(ca) => format!("module srtp.so\nsip_cafile {}\n", ca.display()),
        }
    }

    fn account(&self) -> &'static str {
        match self {
            Self::Udp | Self::Tcp => "",
            Self::Tls(_) => ";mediaenc=srtp-mand",
        }
    }
}

/// Returns the part of baresip's `config` file that all tests share: modules, listen addresses and
/// the tone source.
fn base_config(address: Ipv4Addr, sip: u16, rtp: u16) -> String {
    format!(
        "module_path {MODULES}\nmodule g711.so\nmodule ausine.so\nmodule_tmp uuid.so\nmodule_app account.so\nmodule_app menu.so\n\
         sip_listen {address}:{sip}\nnet_interface {address}\nrtp_ports {rtp}-{}\naudio_source ausine,{TONE_HZ}\n\
         ausrc_channels 2\nauplay_channels 1\nausrc_srate 48000\n",
        rtp + 19,
    )
}

/// Writes a baresip configuration to `dir`, for use with `baresip -f`. The softphone listens on the
/// loopback port `sip`, and `account` is the line for its `accounts` file.
pub fn write_config(dir: &Path, sip: u16, account: &str) -> anyhow::Result<()> {
    fs::create_dir_all(dir)?;
    fs::write(dir.join("config"), base_config(Ipv4Addr::LOCALHOST, sip, sip + 1_000))?;
    fs::write(dir.join("accounts"), account)?;
    fs::write(dir.join("contacts"), "")?;
    Ok(())
}

/// The machine on which a softphone runs.
#[derive(Debug)]
pub struct SoftphoneHost {
    /// The address for SIP, RTP and the control connection.
    pub address: Ipv4Addr,
    /// The command that starts `baresip`, possibly in a network namespace.
    pub program: Command,
}

/// A running baresip process, which is killed on drop.
#[derive(Debug)]
pub struct Softphone {
    child: Child,
    control: TcpStream,
    events: String,
    dir: TempDir,
}

impl Softphone {
    /// Starts baresip, which registers with `server` as this user over UDP.
    pub fn start(
        ports: &ReservedPortRange,
        server: SocketAddr,
        user: &str,
        password: &str,
    ) -> anyhow::Result<Self> {
        Self::start_with_transport(&SoftphoneTransport::Udp, ports, server, user, password)
    }

    /// Starts baresip with the given transport.
    pub fn start_with_transport(
        transport: &SoftphoneTransport,
        ports: &ReservedPortRange,
        server: SocketAddr,
        user: &str,
        password: &str,
    ) -> anyhow::Result<Self> {
        let local_host =
            SoftphoneHost { address: Ipv4Addr::LOCALHOST, program: Command::new("baresip") };
        Self::start_on_host(local_host, transport, ports, &[server], user, password)
    }

    /// Starts baresip and subscribes it to voicemail notifications (message waiting indication, RFC
    /// 3842). Use [`Softphone::wait_for`] to wait for one.
    pub fn start_with_mwi(
        ports: &ReservedPortRange,
        server: SocketAddr,
        user: &str,
        password: &str,
    ) -> anyhow::Result<Self> {
        let local_host =
            SoftphoneHost { address: Ipv4Addr::LOCALHOST, program: Command::new("baresip") };
        Self::spawn(
            local_host,
            &SoftphoneTransport::Udp,
            ports,
            &[server],
            [user, password],
            "module_app mwi.so\n",
        )
    }

    /// Starts baresip on the given machine, such as one behind NAT. With several servers, it
    /// registers with all of them (RFC 5626).
    pub fn start_on_host(
        host: SoftphoneHost,
        transport: &SoftphoneTransport,
        ports: &ReservedPortRange,
        servers: &[SocketAddr],
        user: &str,
        password: &str,
    ) -> anyhow::Result<Self> {
        Self::spawn(host, transport, ports, servers, [user, password], "")
    }

    fn spawn(
        host: SoftphoneHost,
        transport: &SoftphoneTransport,
        ports: &ReservedPortRange,
        servers: &[SocketAddr],
        [user, password]: [&str; 2],
        modules: &str,
    ) -> anyhow::Result<Self> {
        let SoftphoneHost { address, mut program } = host;
        let server = servers.first().context("the softphone needs at least one SIP server")?;
        let flows: String = match servers {
            [_] => String::new(),
            several => std::iter::once(";sipnat=outbound".to_owned())
                .chain(several.iter().zip(["outbound", "outbound2"]).map(|(server, name)| {
                    format!(";{name}=\"sip:{server};transport={}\"", transport.name())
                }))
                .collect(),
        };
        let dir = tempfile::Builder::new().prefix("cb-phone-").tempdir_in("/tmp")?;
        // Two SIP ports are reserved because baresip listens for TLS on the second.
        let (sip, control, rtp) = (ports.next_range(2)?, ports.next_port()?, ports.next_range(20)?);
        let config = format!(
            "{}module sndfile.so\nmodule ctrl_tcp.so\nctrl_tcp_listen {address}:{control}\nsnd_path {}\naudio_buffer 20-160\n\
             rtp_timeout 0\nsip_trans_def {}\ncall_local_timeout 120\n{}{modules}",
            base_config(address, sip, rtp),
            dir.path().display(),
            transport.name(),
            transport.config(),
        );
        fs::write(dir.path().join("config"), config)?;
        fs::write(
            dir.path().join("accounts"),
            format!(
                "<sip:{user}@{server};transport={}>;auth_user={user};auth_pass={password};regint=120;\
                 answermode=manual;audio_codecs=PCMU/8000/1{}{flows}\n",
                transport.name(),
                transport.account()
            ),
        )?;
        fs::write(dir.path().join("contacts"), "")?;
        let output_file = fs::File::create(dir.path().join("said"))?;
        let child = program
            .arg("-f")
            .arg(dir.path())
            .args(["-4", "-s", "-t", "240"])
            .env("HOME", dir.path())
            .stdin(Stdio::null())
            .stdout(output_file.try_clone()?)
            .stderr(output_file)
            .spawn()
            .context("cannot start baresip; check that it is installed")?;
        let address = SocketAddr::from((address, control));
        let control = wait_for("baresip accepts a control connection", || {
            TcpStream::connect_timeout(&address, Duration::from_secs(1)).ok()
        });
        let control = control
            .with_context(|| fs::read_to_string(dir.path().join("said")).unwrap_or_default())?;
        control.set_read_timeout(Some(Duration::from_millis(20)))?;
        Ok(Self { child, control, events: String::new(), dir })
    }

    /// Sends a baresip command, such as `accept` or `hangup`.
    pub fn send_command(&mut self, command: &str) -> anyhow::Result<()> {
        self.send_command_with(command, "")
    }

    /// Sends a command with a parameter, such as `dial` with a number or `sndcode` with DTMF
    /// digits.
    pub fn send_command_with(&mut self, command: &str, params: &str) -> anyhow::Result<()> {
        let params =
            if params.is_empty() { String::new() } else { format!(",\"params\":\"{params}\"") };
        let json = format!("{{\"command\":\"{command}\"{params}}}");
        // Commands are framed as netstrings: https://cr.yp.to/proto/netstrings.txt
        write!(self.control, "{}:{json},", json.len())?;
        Ok(())
    }

    /// Waits until the softphone has registered, then logs its agent in and makes the agent ready.
    pub fn make_agent_ready(&mut self, agent: &str, cluster: &DevCluster) -> anyhow::Result<()> {
        self.wait_for("200 OK (Cordboard) [1 binding]")?;
        cluster.query_until(&["agent", "show", agent], |agent| {
            agent["contacts"].as_array().is_some_and(|contacts| contacts.len() == 1)
        })?;
        cluster.cordctl(&["agent", "login", agent])?;
        cluster.query(&["agent", "ready", agent])?;
        Ok(())
    }

    /// Waits until this text appears on baresip's TCP control connection or in its console output.
    /// A timeout error includes both.
    pub fn wait_for(&mut self, event: &str) -> anyhow::Result<()> {
        let seen = wait_for(&format!("baresip reports the event {event}"), || {
            let mut buffer = [0; READ_MAX];
            if let Ok(length) = self.control.read(&mut buffer) {
                self.events += &String::from_utf8_lossy(&buffer[..length]);
            }
            (self.events.contains(event) || self.output().contains(event)).then_some(())
        });
        match seen {
            Ok(()) => Ok(()),
            Err(error) => bail!("{error}\n{}\n{}", self.events, self.output()),
        }
    }

    /// Returns how often baresip has reported this event on its TCP control connection.
    pub fn event_count(&mut self, event: &str) -> usize {
        let mut buffer = [0; READ_MAX];
        while let Ok(length) = self.control.read(&mut buffer) {
            if length == 0 {
                break;
            }
            self.events += &String::from_utf8_lossy(&buffer[..length]);
        }
        self.events.matches(event).count()
    }

    /// Returns the audio received so far as 16-bit samples at 8 kHz.
    #[must_use]
    pub fn received_audio(&self) -> Vec<i16> {
        let files =
            fs::read_dir(self.dir.path()).into_iter().flatten().flatten().map(|entry| entry.path());
        let decoded = files.into_iter().find(|path| path.to_string_lossy().ends_with("-dec.wav"));
        let wav = decoded.and_then(|path| fs::read(path).ok()).unwrap_or_default();
        // Skips the 44-byte WAV header.
        wav.get(44..)
            .unwrap_or_default()
            .as_chunks::<2>()
            .0
            .iter()
            .map(|pair| i16::from_le_bytes([pair[0], pair[1]]))
            .collect()
    }

    /// Returns baresip's output, which includes all SIP messages.
    #[must_use]
    pub fn output(&self) -> String {
        fs::read_to_string(self.dir.path().join("said")).unwrap_or_default()
    }
}

impl Drop for Softphone {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
