//! The brokers that a client knows: those that the program gave, followed by those that the cluster reported.

use tonic::metadata::AsciiMetadataValue;
use tonic::transport::Endpoint;

use crate::address::{self, Transport};

const MAX_LEARNED: usize = 100;

pub struct Brokers {
    endpoints: Vec<Endpoint>,
    given: usize,
    current: usize,
    /// That of the learned brokers.
    pub cluster_id: Option<AsciiMetadataValue>,
}

impl Brokers {
    pub fn new(endpoints: Vec<Endpoint>, current: usize) -> Self {
        Self { given: endpoints.len(), endpoints, current, cluster_id: None }
    }

    pub fn all(&self) -> &[Endpoint] {
        &self.endpoints
    }

    pub fn current(&self) -> &Endpoint {
        &self.endpoints[self.current]
    }

    /// A learned address may lead to another cluster, which refuses calls that name ours.
    pub fn cluster_id_at(&self, address: &str) -> Option<AsciiMetadataValue> {
        let is_given = self.endpoints[..self.given].iter().any(|given| address::of(given) == address);
        self.cluster_id.clone().filter(|_| !is_given)
    }

    pub fn advance(&mut self) {
        self.current = (self.current + 1) % self.endpoints.len();
    }

    /// The second may be the current broker under another name.
    pub fn beginning_with_current(&self) -> Vec<Endpoint> {
        [&self.endpoints[self.current..], &self.endpoints[..self.current]].concat()
    }

    pub fn move_to(&mut self, endpoint: Endpoint) {
        self.current = self.find_or_add(endpoint);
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

/// Skips the addresses that `connect` would refuse. Known endpoints are reused, because setting up TLS is slow.
pub fn endpoints_of(addresses: &[String], known: &[Endpoint], transport: &Transport) -> Vec<Endpoint> {
    let endpoints = addresses.iter().take(MAX_LEARNED).filter_map(|address| {
        let address = address.to_ascii_lowercase();
        let endpoint = known.iter().find(|endpoint| address::of(endpoint) == address).cloned();
        endpoint.or_else(|| transport.endpoint(&address).ok())
    });
    endpoints.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn endpoints(addresses: &[&str]) -> Vec<Endpoint> {
        addresses.iter().map(|address| Transport::Plain.endpoint(address).unwrap()).collect()
    }

    #[test]
    fn skips_an_address_that_is_invalid_or_would_expose_the_token() {
        let addresses = ["broker.invalid:1", "a b", "LocalHost:2"].map(String::from);
        let learned = endpoints_of(&addresses, &[], &Transport::Loopback);
        assert_eq!(learned.iter().map(address::of).collect::<Vec<_>>(), ["localhost:2"]);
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
