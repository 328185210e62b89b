//! Fills the centre with calls, and then keeps it in a steady state.

use std::{
    net::SocketAddr,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
    time::Duration,
};

use anyhow::ensure;
use tokio::{
    sync::{OwnedSemaphorePermit, Semaphore, watch},
    time::{Instant, sleep, sleep_until, timeout},
};

use super::centre_config::{
    BROWSER_AGENTS, BROWSER_NUMBER, CentreSize, MEAN_TALK_TIME, RING_TIME, number,
};
use crate::{
    centre_phones::{CallPlan, CentrePhones, PhoneCall},
    measurements::ErrorCounts,
};

/// Filling is a closed loop, so that it is as fast as the cluster allows without overloading it.
const FILLING_CALLS_AT_ONCE: u32 = 16;
/// A call that takes longer is waiting in a queue, and no longer holds the others back.
const FILLING_TIMEOUT: Duration = Duration::from_secs(1);
const FILLING_ATTEMPTS_MAX: u32 = 40;
const BROWSER_TALK_TIME: Duration = Duration::from_secs(3);
/// The pause after a browser agent's call, which is longer than the wrap-up.
const BROWSER_PAUSE: Duration = Duration::from_secs(2);

/// The callers of the centre.
pub(super) struct CallTraffic {
    pub(super) phones: Arc<CentrePhones>,
    gateways: Vec<SocketAddr>,
    size: CentreSize,
    /// The share of the calls that carry audio and are recorded.
    audio_share: f64,
    placed: AtomicUsize,
    pub(super) connected: AtomicUsize,
    pub(super) talking: AtomicUsize,
    pub(super) talking_with_audio: AtomicUsize,
    /// The calls that were refused, or that the cluster ended.
    pub(super) lost: ErrorCounts,
}

impl CallTraffic {
    pub(super) fn new(
        phones: Arc<CentrePhones>,
        gateways: Vec<SocketAddr>,
        size: CentreSize,
        audio_calls: usize,
    ) -> Arc<Self> {
        Arc::new(Self {
            phones,
            gateways,
            size,
            audio_share: audio_calls as f64 / size.talking() as f64,
            placed: AtomicUsize::new(0),
            connected: AtomicUsize::new(0),
            talking: AtomicUsize::new(0),
            talking_with_audio: AtomicUsize::new(0),
            lost: ErrorCounts::default(),
        })
    }

    /// Connects as many calls as the steady state has. From then on, they end as if they had begun
    /// at random times in the past, and new calls arrive. That saves several minutes of warm-up.
    pub(super) async fn start(self: Arc<Self>) -> anyhow::Result<()> {
        let mut random = fastrand::Rng::with_seed(1);
        let (is_full, _) = watch::channel(false);
        let permits = Arc::new(Semaphore::new(FILLING_CALLS_AT_ONCE as usize));

        for index in 0..self.size.talking() {
            let plan = self.plan(index % self.size.queues, Duration::ZERO);
            let (traffic, mut is_full) = (Arc::clone(&self), is_full.subscribe());
            let remaining = remaining_talk_time(&mut random);
            let permit = Arc::clone(&permits).acquire_owned().await?;
            tokio::spawn(async move {
                let call = traffic.connect_while_filling(&plan, permit).await;
                let end = async {
                    let _ = is_full.wait_for(|is_full| *is_full).await;
                    sleep(remaining).await;
                };
                traffic.talk(call, &plan, end).await;
            });
        }
        drop(permits.acquire_many(FILLING_CALLS_AT_ONCE).await?);
        ensure!(self.talking.load(Relaxed) > 0, "no call connected: {:?}", self.lost.take());

        is_full.send_replace(true);
        for agent in 0..BROWSER_AGENTS {
            tokio::spawn(Arc::clone(&self).call_browser_agent(agent));
        }
        tokio::spawn(self.place_arrivals(random));
        Ok(())
    }

    /// Dials again after a refusal. Meanwhile it keeps its permit, which slows the filling down.
    async fn connect_while_filling(
        &self,
        plan: &CallPlan,
        permit: OwnedSemaphorePermit,
    ) -> anyhow::Result<PhoneCall> {
        for _ in 1..FILLING_ATTEMPTS_MAX {
            let mut connecting = Box::pin(self.phones.connect(plan));
            match timeout(FILLING_TIMEOUT, &mut connecting).await {
                Ok(Ok(call)) => return Ok(call),
                Ok(Err(error)) => self.lost.count(&error),
                Err(_) => {
                    drop(permit);
                    return connecting.await;
                }
            }
            sleep(FILLING_TIMEOUT).await;
        }
        self.phones.connect(plan).await
    }

    /// Places calls as a Poisson process, whether or not the cluster keeps up.
    async fn place_arrivals(self: Arc<Self>, mut random: fastrand::Rng) {
        let mut due = Instant::now();
        loop {
            due += Duration::from_secs_f64(-(1.0 - random.f64()).ln() / self.size.calls_per_s);
            sleep_until(due).await;

            let plan = self.plan(random.usize(..self.size.queues), RING_TIME);
            let (traffic, talk_time) = (Arc::clone(&self), talk_time(&mut random));
            tokio::spawn(async move {
                let call = traffic.phones.connect(&plan).await;
                traffic.talk(call, &plan, sleep(talk_time)).await;
            });
        }
    }

    async fn call_browser_agent(self: Arc<Self>, agent: usize) {
        let (gateway, number) = (self.gateways[0], BROWSER_NUMBER.to_owned());
        let plan = CallPlan { gateway, number, ring_time: RING_TIME, has_audio: false };
        sleep(BROWSER_PAUSE * agent as u32).await;
        loop {
            let call = self.phones.connect(&plan).await;
            self.talk(call, &plan, sleep(BROWSER_TALK_TIME)).await;
            sleep(BROWSER_PAUSE).await;
        }
    }

    fn plan(&self, queue: usize, ring_time: Duration) -> CallPlan {
        // The calls with audio are evenly spaced, and each kind alternates between the gateways.
        let index = self.placed.fetch_add(1, Relaxed);
        let audio_calls_before = |index: usize| (index as f64 * self.audio_share) as usize;
        let has_audio = audio_calls_before(index + 1) > audio_calls_before(index);
        let turn =
            if has_audio { audio_calls_before(index) } else { index - audio_calls_before(index) };

        let gateway = self.gateways[turn % self.gateways.len()];
        CallPlan { gateway, number: number(queue, has_audio), ring_time, has_audio }
    }

    async fn talk(&self, call: anyhow::Result<PhoneCall>, plan: &CallPlan, end: impl Future) {
        let call = match call {
            Ok(call) => call,
            Err(error) => return self.lost.count(&error),
        };

        self.connected.fetch_add(1, Relaxed);
        self.talking.fetch_add(1, Relaxed);
        self.talking_with_audio.fetch_add(plan.has_audio.into(), Relaxed);
        if let Err(error) = call.talk_until(end).await {
            self.lost.count(&error);
        }
        self.talking.fetch_sub(1, Relaxed);
        self.talking_with_audio.fetch_sub(plan.has_audio.into(), Relaxed);
    }
}

/// Returns a time between half the mean and one and a half times the mean.
fn talk_time(random: &mut fastrand::Rng) -> Duration {
    MEAN_TALK_TIME.mul_f64(0.5 + random.f64())
}

/// Returns the rest of a call that is in progress at a random moment. The chance that a call is in
/// progress is proportional to its length.
fn remaining_talk_time(random: &mut fastrand::Rng) -> Duration {
    loop {
        let (length, elapsed) = (talk_time(random), MEAN_TALK_TIME.mul_f64(1.5 * random.f64()));
        if let Some(remaining) = length.checked_sub(elapsed) {
            return remaining;
        }
    }
}
