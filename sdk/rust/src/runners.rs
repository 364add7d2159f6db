//! The workers and consumers of a client, which must end before it disconnects.

use std::thread::{self, ThreadId};
use std::time::Duration;

use tokio::sync::watch;
use tokio::task;
use tokio_util::sync::CancellationToken;

/// What polls a future.
#[derive(Clone, Copy, PartialEq)]
enum Poller {
    Task(task::Id),
    BlockOn(ThreadId),
    /// A task of the client, which never waits for the program.
    Background,
}

impl Poller {
    fn current() -> Self {
        task::try_id().map_or_else(|| Self::BlockOn(thread::current().id()), Self::Task)
    }
}

#[derive(Default)]
pub struct Runners {
    /// Cancelled when the client begins to close.
    pub stopping: CancellationToken,
    /// Cancelled when the handlers have had their time.
    pub overdue: CancellationToken,
    pollers: watch::Sender<Vec<Poller>>,
}

/// Makes `close` wait until it is dropped.
pub struct Running(watch::Sender<Vec<Poller>>, Poller);

impl Runners {
    /// Call it in the future that runs the handlers.
    pub fn enter(&self) -> Running {
        self.add(Poller::current())
    }

    pub fn enter_background(&self) -> Running {
        self.add(Poller::Background)
    }

    fn add(&self, poller: Poller) -> Running {
        self.pollers.send_modify(|pollers| pollers.push(poller));
        Running(self.pollers.clone(), poller)
    }

    /// Whether one of them may be unable to go on while the caller waits.
    pub fn need_caller(&self) -> bool {
        self.pollers.borrow().contains(&Poller::current())
    }

    pub async fn wait(&self, limit: Option<Duration>) {
        let ended = async || drop(self.pollers.subscribe().wait_for(Vec::is_empty).await);
        if let Some(limit) = limit
            && tokio::time::timeout(limit, ended()).await.is_err()
        {
            self.overdue.cancel();
        }
        ended().await;
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        self.0.send_modify(|pollers| {
            let index = pollers.iter().position(|poller| *poller == self.1);
            pollers.swap_remove(index.expect("each guard has an entry"));
        });
    }
}
