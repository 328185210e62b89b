//! The customers and agents. Each runs on a thread, follows a script and writes the ledger.

mod adviser;
mod agent;
mod call;
mod consultations;
mod customer;
mod emergency;
mod field_team;
mod hearing;
mod messages;
mod old_system;
mod real_phone;
mod support_team;
mod transcript_reader;

use std::{
    net::{Ipv4Addr, SocketAddr, UdpSocket},
    sync::{
        Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
    thread,
    time::{Duration, Instant},
};

use tests::{
    audio::test_tones::G711Law,
    fault_injection::simulated_machine::SIP_PORT,
    fixtures::conversation_fixture::ConversationClient,
    phones::sip_test_phone::{CallAnswerPolicy, SipTestPhone},
};

pub(crate) use self::{
    adviser::{ADVISER, ADVISER_NUMBER, advise},
    agent::{AGENTS, Agent, LOGIN_PASSWORD, PASSWORD, work},
    customer::{FORWARDING_AGENT, FORWARDING_MOBILE, call_in, visit, wait_in_queue},
    emergency::call_emergency_services,
    field_team::{FIELD_TEAM, work_in_the_field},
    hearing::PROMPTS,
    messages::{answer_messages, ask_through_http_provider, read_replies},
    old_system::hand_over,
    real_phone::work_at_home,
    support_team::{CASES, VANISHING_AGENT, review_cases, work_cases},
    transcript_reader::{read_along, review_transcripts, start_engine},
};
use crate::{
    installation::{CUSTOMERS_PORT, GATEWAYS, Installation, Services, WEB_PORT},
    ledger::Ledger,
};

/// What all people share.
pub(crate) struct Stage<'a> {
    pub(crate) ledger: &'a Ledger,
    services: &'a Services,
    voices: hearing::Voices,
    /// The address of the scripted phones.
    ip: Ipv4Addr,
    /// One SIP stack serves the phones of all customers.
    customer_phones: SipTestPhone,
    /// The SIP stack of the system that the centre is replacing, if the day has one.
    pub(crate) old_system: Option<SipTestPhone>,
    sbc: SocketAddr,
    pub(crate) gateways: [SocketAddr; 2],
    /// A client of the desk's REST API.
    pub(crate) api: ConversationClient,
    /// The customers who wait for an agent's call.
    numbers_to_call: Mutex<Vec<String>>,
    is_over: AtomicBool,
}

impl<'a> Stage<'a> {
    pub(crate) fn new(
        installation: &Installation,
        services: &'a Services,
        ledger: &'a Ledger,
        (api_token, has_old_system): (&str, bool),
    ) -> anyhow::Result<Self> {
        let site = &installation.site;
        let ip = site.net.host_address();
        let customer_phones = phone(ip, CUSTOMERS_PORT)?;

        let credentials = format!("Authorization: Bearer {api_token}");
        Ok(Self {
            ledger,
            services,
            voices: hearing::Voices::new(),
            ip,
            customer_phones,
            old_system: has_old_system.then(|| phone(site.old_system(), SIP_PORT)).transpose()?,
            sbc: site.socket("sbc", SIP_PORT),
            gateways: GATEWAYS.map(|id| site.socket(id, SIP_PORT)),
            api: ConversationClient { desk: site.socket("d1", WEB_PORT), credentials },
            numbers_to_call: Mutex::default(),
            is_over: AtomicBool::new(false),
        })
    }

    fn numbers_to_call(&self) -> MutexGuard<'_, Vec<String>> {
        self.numbers_to_call.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Ends the day. Everybody finishes what they are doing, and starts nothing new.
    pub(crate) fn end(&self) {
        self.is_over.store(true, Ordering::Relaxed);
    }

    pub(crate) fn is_over(&self) -> bool {
        self.is_over.load(Ordering::Relaxed)
    }

    /// Lets time pass, and returns false if the day has ended meanwhile.
    pub(crate) fn pause(&self, duration: Duration) -> bool {
        let end = Instant::now() + duration;
        while !self.is_over() && Instant::now() < end {
            thread::sleep(end.duration_since(Instant::now()).min(Duration::from_millis(500)));
        }
        !self.is_over()
    }
}

fn phone(ip: Ipv4Addr, port: u16) -> anyhow::Result<SipTestPhone> {
    // Each user has an RTP address of their own, so the default is the discard port.
    let media = (ip, 9).into();
    let socket = UdpSocket::bind((ip, port))?;
    let phone = SipTestPhone::new(socket, media, &[G711Law::Mu], CallAnswerPolicy::Ring)?;
    phone.use_strict_dialogs();
    Ok(phone)
}
