//! baresip as a real softphone: configured in a temporary folder, its sound made by itself, its keys pressed over
//! `ctrl_tcp` on loopback. Knows nothing of what it should hear.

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

use crate::{cluster::Cluster, patience::wait_for, ports::Ports};

/// Where Debian keeps baresip's modules.
const MODULES: &str = "/usr/lib/baresip/modules";
/// Events that are read at once, bytes.
const READ_MAX: usize = 4_096;

/// The tone that it says all the time.
pub const TONE_HZ: u32 = 440;

/// How it speaks SIP, and whether its sound is protected.
#[derive(Clone, Debug)]
pub enum Way {
    /// In the open.
    Udp,
    /// Over one connection, which it opens.
    Tcp,
    /// Over TLS, believing this authority (PEM), with SRTP and nothing less.
    Tls(PathBuf),
}

impl Way {
    fn transport(&self) -> &'static str {
        match self {
            Self::Udp => "udp",
            Self::Tcp => "tcp",
            Self::Tls(_) => "tls",
        }
    }

    fn config(&self) -> String {
        match self {
            Self::Udp | Self::Tcp => String::new(),
            Self::Tls(authority) => format!("module srtp.so\nsip_cafile {}\n", authority.display()),
        }
    }

    fn account(&self) -> &'static str {
        match self {
            Self::Udp | Self::Tcp => "",
            Self::Tls(_) => ";mediaenc=srtp-mand",
        }
    }
}

/// What each needs: where it listens, and the tone that it says.
fn basics(address: Ipv4Addr, sip: u16, rtp: u16) -> String {
    format!(
        "module_path {MODULES}\nmodule g711.so\nmodule ausine.so\nmodule_tmp uuid.so\nmodule_app account.so\nmodule_app menu.so\n\
         sip_listen {address}:{sip}\nnet_interface {address}\nrtp_ports {rtp}-{}\naudio_source ausine,{TONE_HZ}\n\
         ausrc_channels 2\nauplay_channels 1\nausrc_srate 48000\n",
        rtp + 19,
    )
}

/// A folder for `baresip -f`, on loopback, with this line as its account.
///
/// # Errors
/// It cannot be written.
pub fn save(dir: &Path, sip: u16, account: &str) -> anyhow::Result<()> {
    fs::create_dir_all(dir)?;
    fs::write(dir.join("config"), basics(Ipv4Addr::LOCALHOST, sip, sip + 1_000))?;
    fs::write(dir.join("accounts"), account)?;
    fs::write(dir.join("contacts"), "")?;
    Ok(())
}

/// Where it is: an address of its machine, and what starts it there.
#[derive(Debug)]
pub struct Place {
    /// Where its SIP, its sound and its keys are.
    pub address: Ipv4Addr,
    /// `baresip`, in a network namespace.
    pub program: Command,
}

/// A running baresip; killed when dropped.
#[derive(Debug)]
pub struct Softphone {
    child: Child,
    keys: TcpStream,
    events: String,
    dir: TempDir,
}

impl Softphone {
    /// Starts it as this user of this server; it registers by itself.
    ///
    /// # Errors
    /// It does not start.
    pub fn start(ports: &Ports, server: SocketAddr, user: &str, password: &str) -> anyhow::Result<Self> {
        Self::start_by(&Way::Udp, ports, server, user, password)
    }

    /// The same in this way.
    ///
    /// # Errors
    /// It does not start.
    pub fn start_by(way: &Way, ports: &Ports, server: SocketAddr, user: &str, password: &str) -> anyhow::Result<Self> {
        let here = Place { address: Ipv4Addr::LOCALHOST, program: Command::new("baresip") };
        Self::start_at(here, way, ports, &[server], user, password)
    }

    /// One with a lamp for messages (RFC 3842); [`Softphone::wait_for`] sees what it is told.
    ///
    /// # Errors
    /// It does not start.
    pub fn start_with_lamp(ports: &Ports, server: SocketAddr, user: &str, password: &str) -> anyhow::Result<Self> {
        let here = Place { address: Ipv4Addr::LOCALHOST, program: Command::new("baresip") };
        Self::start_as(here, &Way::Udp, ports, &[server], [user, password], "module_app mwi.so\n")
    }

    /// The same elsewhere. With several servers it registers at each of them at once (RFC 5626).
    ///
    /// # Errors
    /// It does not start.
    pub fn start_at(
        place: Place,
        way: &Way,
        ports: &Ports,
        servers: &[SocketAddr],
        user: &str,
        password: &str,
    ) -> anyhow::Result<Self> {
        Self::start_as(place, way, ports, servers, [user, password], "")
    }

    fn start_as(
        place: Place,
        way: &Way,
        ports: &Ports,
        servers: &[SocketAddr],
        [user, password]: [&str; 2],
        modules: &str,
    ) -> anyhow::Result<Self> {
        let Place { address, mut program } = place;
        let server = servers.first().context("a server")?;
        let flows: String = match servers {
            [_] => String::new(),
            several => std::iter::once(";sipnat=outbound".to_owned())
                .chain(
                    several
                        .iter()
                        .zip(["outbound", "outbound2"])
                        .map(|(server, name)| format!(";{name}=\"sip:{server};transport={}\"", way.transport())),
                )
                .collect(),
        };
        let dir = tempfile::Builder::new().prefix("cb-phone-").tempdir_in("/tmp")?;
        // It hears SIP over TLS one port above.
        let (sip, keys, rtp) = (ports.run(2)?, ports.one()?, ports.run(20)?);
        let config = format!(
            "{}module sndfile.so\nmodule ctrl_tcp.so\nctrl_tcp_listen {address}:{keys}\nsnd_path {}\naudio_buffer 20-160\n\
             rtp_timeout 0\nsip_trans_def {}\ncall_local_timeout 120\n{}{modules}",
            basics(address, sip, rtp),
            dir.path().display(),
            way.transport(),
            way.config(),
        );
        fs::write(dir.path().join("config"), config)?;
        fs::write(
            dir.path().join("accounts"),
            format!(
                "<sip:{user}@{server};transport={}>;auth_user={user};auth_pass={password};regint=120;\
                 answermode=manual;audio_codecs=PCMU/8000/1{}{flows}\n",
                way.transport(),
                way.account()
            ),
        )?;
        fs::write(dir.path().join("contacts"), "")?;
        let said = fs::File::create(dir.path().join("said"))?;
        let child = program
            .arg("-f")
            .arg(dir.path())
            .args(["-4", "-s", "-t", "240"])
            .env("HOME", dir.path())
            .stdin(Stdio::null())
            .stdout(said.try_clone()?)
            .stderr(said)
            .spawn()
            .context("is baresip installed?")?;
        let address = SocketAddr::from((address, keys));
        let keys = wait_for("baresip listens on ctrl_tcp", || {
            TcpStream::connect_timeout(&address, Duration::from_secs(1)).ok()
        });
        let keys = keys.with_context(|| fs::read_to_string(dir.path().join("said")).unwrap_or_default())?;
        keys.set_read_timeout(Some(Duration::from_millis(20)))?;
        Ok(Self { child, keys, events: String::new(), dir })
    }

    /// Presses a key of its menu: `accept`, `hangup`.
    ///
    /// # Errors
    /// It is gone.
    pub fn press(&mut self, command: &str) -> anyhow::Result<()> {
        self.enter(command, "")
    }

    /// The same with something behind it: `dial` and a number, `sndcode` and keys.
    ///
    /// # Errors
    /// It is gone.
    pub fn enter(&mut self, command: &str, what: &str) -> anyhow::Result<()> {
        let what = if what.is_empty() { String::new() } else { format!(",\"params\":\"{what}\"") };
        let json = format!("{{\"command\":\"{command}\"{what}}}");
        // A netstring: https://cr.yp.to/proto/netstrings.txt
        write!(self.keys, "{}:{json},", json.len())?;
        Ok(())
    }

    /// It has registered, and this agent, whose phone it is, takes calls.
    ///
    /// # Errors
    /// It is not so in time.
    pub fn take_calls_of(&mut self, agent: &str, cluster: &Cluster) -> anyhow::Result<()> {
        self.wait_for("200 OK (Cordboard) [1 binding]")?;
        cluster.ask_until(&["agent", "show", agent], |agent| {
            agent["contacts"].as_array().is_some_and(|contacts| contacts.len() == 1)
        })?;
        cluster.cordctl(&["agent", "login", agent])?;
        cluster.ask(&["agent", "ready", agent])?;
        Ok(())
    }

    /// Until it has told such an event over `ctrl_tcp`, or printed it.
    ///
    /// # Errors
    /// It never did; what it said is in the error.
    pub fn wait_for(&mut self, event: &str) -> anyhow::Result<()> {
        let seen = wait_for(&format!("baresip says {event}"), || {
            let mut buffer = [0; READ_MAX];
            if let Ok(length) = self.keys.read(&mut buffer) {
                self.events += &String::from_utf8_lossy(&buffer[..length]);
            }
            (self.events.contains(event) || self.said().contains(event)).then_some(())
        });
        match seen {
            Ok(()) => Ok(()),
            Err(error) => bail!("{error}\n{}\n{}", self.events, self.said()),
        }
    }

    /// How often it has told such an event over `ctrl_tcp`.
    pub fn heard_of(&mut self, event: &str) -> usize {
        let mut buffer = [0; READ_MAX];
        while let Ok(length) = self.keys.read(&mut buffer) {
            if length == 0 {
                break;
            }
            self.events += &String::from_utf8_lossy(&buffer[..length]);
        }
        self.events.matches(event).count()
    }

    /// What it has heard until now: 16 bit samples of its recording, 8 kHz.
    #[must_use]
    pub fn heard(&self) -> Vec<i16> {
        let files = fs::read_dir(self.dir.path()).into_iter().flatten().flatten().map(|entry| entry.path());
        let decoded = files.into_iter().find(|path| path.to_string_lossy().ends_with("-dec.wav"));
        let wav = decoded.and_then(|path| fs::read(path).ok()).unwrap_or_default();
        // Beyond the RIFF head, which has 44 bytes when nothing but sound follows.
        wav.get(44..).unwrap_or_default().chunks_exact(2).map(|pair| i16::from_le_bytes([pair[0], pair[1]])).collect()
    }

    /// Its own words, with all SIP messages.
    #[must_use]
    pub fn said(&self) -> String {
        fs::read_to_string(self.dir.path().join("said")).unwrap_or_default()
    }
}

impl Drop for Softphone {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
