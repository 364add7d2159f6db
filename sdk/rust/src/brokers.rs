//! The brokers that a client knows: those that the program gave, followed by those that the cluster reported.

use tonic::transport::Endpoint;

use crate::address;

pub const MAX_LEARNED: usize = 100;

pub struct Brokers {
    endpoints: Vec<Endpoint>,
    given: usize,
    current: usize,
}

impl Brokers {
    pub fn new(endpoints: Vec<Endpoint>, current: usize) -> Self {
        Self { given: endpoints.len(), endpoints, current }
    }

    pub fn all(&self) -> &[Endpoint] {
        &self.endpoints
    }

    pub fn current(&self) -> &Endpoint {
        &self.endpoints[self.current]
    }

    pub fn advance(&mut self) {
        self.current = (self.current + 1) % self.endpoints.len();
    }

    /// Replaces the learned brokers, unless there are none. The one in use stays.
    pub fn learn(&mut self, learned: Vec<Endpoint>) {
        if learned.is_empty() {
            return;
        }
        let current = self.current().clone();
        self.endpoints.truncate(self.given);
        for endpoint in learned {
            self.find_or_add(endpoint);
        }
        if self.current >= self.given {
            self.current = self.find_or_add(current);
        }
    }

    fn find_or_add(&mut self, endpoint: Endpoint) -> usize {
        self.endpoints.iter().position(|known| address::of(known) == address::of(&endpoint)).unwrap_or_else(|| {
            self.endpoints.push(endpoint);
            self.endpoints.len() - 1
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::address::Transport;

    fn endpoints(addresses: &[&str]) -> Vec<Endpoint> {
        addresses.iter().map(|address| Transport::Plain.endpoint(address).unwrap()).collect()
    }

    #[test]
    fn learned_brokers_follow_the_given_ones_and_replace_each_other() {
        let mut brokers = Brokers::new(endpoints(&["given:1"]), 0);
        brokers.learn(endpoints(&["a:1", "given:1", "b:1"]));
        brokers.advance();
        brokers.learn(endpoints(&["c:1", "a:1"]));
        brokers.learn(Vec::new());
        assert_eq!(brokers.all().iter().map(address::of).collect::<Vec<_>>(), ["given:1", "c:1", "a:1"]);
        assert_eq!(address::of(brokers.current()), "a:1");
        brokers.advance();
        assert_eq!(address::of(brokers.current()), "given:1");
    }
}
