//! Waits for RTP sockets and commands with a level-triggered epoll.
//!
//! An edge-triggered poll, as in mio and Tokio, must read each socket until it is empty. That costs
//! a second system call for almost every packet.

use std::io;
use std::net::UdpSocket;
use std::sync::Arc;
use std::time::Duration;

use nix::errno::Errno;
use nix::sys::epoll::{Epoll, EpollCreateFlags, EpollEvent, EpollFlags, EpollTimeout};
use nix::sys::eventfd::{EfdFlags, EventFd};

/// The token of the waker. A socket's token is its leg's index in the leg table.
const WAKER: u64 = u64::MAX;
/// The most sockets that one wait returns. The kernel serves the others first in the next wait.
const EVENTS_MAX: usize = 1_024;

/// The sockets of one media thread.
pub(crate) struct SocketPoller {
    epoll: Epoll,
    waker: PollerWaker,
    events: Box<[EpollEvent]>,
}

/// Interrupts a [`SocketPoller`] from another thread.
#[derive(Clone)]
pub(crate) struct PollerWaker(Arc<EventFd>);

impl PollerWaker {
    pub(crate) fn wake(&self) -> io::Result<()> {
        Ok(self.0.write(1).map(drop)?)
    }
}

impl SocketPoller {
    pub(crate) fn new() -> io::Result<Self> {
        let epoll = Epoll::new(EpollCreateFlags::EPOLL_CLOEXEC)?;
        let waker = EventFd::from_flags(EfdFlags::EFD_CLOEXEC | EfdFlags::EFD_NONBLOCK)?;
        // The waker is edge-triggered, so its counter need not be read. It has 64 bits.
        epoll.add(&waker, EpollEvent::new(EpollFlags::EPOLLIN | EpollFlags::EPOLLET, WAKER))?;
        let events = vec![EpollEvent::empty(); EVENTS_MAX].into();
        Ok(Self { epoll, waker: PollerWaker(Arc::new(waker)), events })
    }

    pub(crate) fn waker(&self) -> PollerWaker {
        self.waker.clone()
    }

    pub(super) fn register(&self, socket: &UdpSocket, leg_index: u32) -> io::Result<()> {
        Ok(self.epoll.add(socket, EpollEvent::new(EpollFlags::EPOLLIN, leg_index.into()))?)
    }

    pub(super) fn deregister(&self, socket: &UdpSocket) -> io::Result<()> {
        Ok(self.epoll.delete(socket)?)
    }

    /// Waits for a datagram, a wake-up or the timeout, and fills `readable` with the indices of the
    /// legs that have a datagram.
    pub(super) fn wait(
        &mut self,
        timeout: Option<Duration>,
        readable: &mut Vec<u32>,
    ) -> io::Result<()> {
        let timeout = timeout.map(|time| time.as_micros().div_ceil(1_000));
        let timeout = timeout.map(|ms| u16::try_from(ms).unwrap_or(u16::MAX));
        readable.clear();
        let count = match self.epoll.wait(&mut self.events, EpollTimeout::from(timeout)) {
            Err(Errno::EINTR) => 0,
            count => count?,
        };
        let tokens = self.events.iter().take(count).map(EpollEvent::data);
        readable.extend(tokens.filter_map(|token| u32::try_from(token).ok()));
        Ok(())
    }
}
