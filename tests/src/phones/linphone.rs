//! Controls the Linphone softphone for SIP interoperability tests. Linphone complements the baresip
//! softphone because it uses different SIP features, such as instance IDs, AVPF and many codecs.
//!
//! Commands go to Linphone's standard input. Audio files replace its microphone and speaker.

use std::{
    f64::consts::TAU,
    fs,
    io::Write as _,
    net::SocketAddr,
    process::{Child, Command, Stdio},
};

use anyhow::{Context as _, bail};
use tempfile::TempDir;

use crate::{
    condition_polling::wait_for, phones::softphone::TONE_HZ, port_reservation::ReservedPortRange,
};

/// Length in seconds of the WAV file that Linphone plays in place of a microphone.
const SECONDS: u32 = 60;
const HZ: u32 = 8_000;
/// Size of a minimal WAV header.
const HEAD_BYTES: usize = 44;

/// A running Linphone process, which is killed on drop.
#[derive(Debug)]
pub struct LinphoneProcess {
    child: Child,
    dir: TempDir,
}

impl LinphoneProcess {
    /// Starts Linphone, which registers with `server` as this user.
    pub fn start(
        ports: &ReservedPortRange,
        server: SocketAddr,
        user: &str,
        password: &str,
    ) -> anyhow::Result<Self> {
        let dir = tempfile::Builder::new().prefix("cb-linphone-").tempdir_in("/tmp")?;
        for folder in [".local/share/linphone", ".config/linphone"] {
            fs::create_dir_all(dir.path().join(folder))?;
        }
        let (sip, rtp) = (ports.next_port()?, ports.next_range(4)?);
        let config = format!(
            "[sip]\nsip_port={sip}\nsip_tcp_port=0\nsip_tls_port=0\nmedia_encryption=none\ndefault_proxy=0\n\
             [rtp]\naudio_rtp_port={rtp}\n\
             [auth_info_0]\nusername={user}\npasswd={password}\nrealm=cordboard\n\
             [proxy_0]\nreg_proxy=<sip:{server}>\nreg_identity=sip:{user}@{server}\nreg_expires=120\nreg_sendregister=1\n"
        );
        fs::write(dir.path().join("config"), config)?;
        fs::write(dir.path().join("tone.wav"), tone())?;
        let output_file = fs::File::create(dir.path().join("said"))?;
        let child = Command::new("linphonec")
            .arg("-c")
            .arg(dir.path().join("config"))
            .args(["-d", "6", "-l"])
            .arg(dir.path().join("log"))
            .env("HOME", dir.path())
            .stdin(Stdio::piped())
            .stdout(output_file.try_clone()?)
            .stderr(output_file)
            .spawn()
            .context("cannot start linphonec; check that linphone-cli is installed")?;
        let mut phone = Self { child, dir };
        phone.send_command("soundcard use files")?;
        phone.send_command(&format!("play {}", phone.dir.path().join("tone.wav").display()))?;
        phone.send_command(&format!("record {}", phone.dir.path().join("heard.wav").display()))?;
        Ok(phone)
    }

    /// Sends a console command, such as `answer` or `terminate`.
    pub fn send_command(&mut self, command: &str) -> anyhow::Result<()> {
        let stdin = self.child.stdin.as_mut().context("Linphone's standard input is not piped")?;
        writeln!(stdin, "{command}").context("cannot send a command to Linphone")
    }

    /// Waits until Linphone has printed this text. A timeout error includes its output.
    pub fn wait_for(&self, text: &str) -> anyhow::Result<()> {
        match wait_for(&format!("linphone prints {text}"), || {
            self.output().contains(text).then_some(())
        }) {
            Ok(()) => Ok(()),
            Err(error) => bail!("{error}\n{}", self.output()),
        }
    }

    /// Returns the audio received so far as 16-bit samples.
    #[must_use]
    pub fn received_audio(&self) -> Vec<i16> {
        let wav = fs::read(self.dir.path().join("heard.wav")).unwrap_or_default();
        let samples = wav.get(HEAD_BYTES..).unwrap_or_default();
        samples
            .as_chunks::<2>()
            .0
            .iter()
            .map(|pair| i16::from_le_bytes([pair[0], pair[1]]))
            .collect()
    }

    /// Returns Linphone's console output.
    #[must_use]
    pub fn output(&self) -> String {
        fs::read_to_string(self.dir.path().join("said")).unwrap_or_default()
    }
}

impl Drop for LinphoneProcess {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// Returns the contents of a WAV file with a sine tone at `TONE_HZ`, which Linphone plays as its
/// microphone input.
fn tone() -> Vec<u8> {
    let samples = (0..HZ * SECONDS)
        .map(|at| 8_000.0 * (f64::from(at) * f64::from(TONE_HZ) * TAU / f64::from(HZ)).sin());
    let data: Vec<u8> = samples.flat_map(|sample| (sample as i16).to_le_bytes()).collect();
    let length = data.len() as u32;
    let mut wav = b"RIFF".to_vec();
    wav.extend((length + 36).to_le_bytes());
    wav.extend(b"WAVEfmt ");
    wav.extend(16_u32.to_le_bytes());
    // These two WAV header fields are the audio format (1 for PCM) and the number of channels (1).
    wav.extend([1_u16, 1].iter().flat_map(|field| field.to_le_bytes()));
    wav.extend([HZ, HZ * 2].iter().flat_map(|field| field.to_le_bytes()));
    wav.extend([2_u16, 16].iter().flat_map(|field| field.to_le_bytes()));
    wav.extend(b"data");
    wav.extend(length.to_le_bytes());
    wav.extend(data);
    wav
}
