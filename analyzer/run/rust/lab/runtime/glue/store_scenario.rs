// Included in a module inside `kvraft/config.rs`. Runs scenarios on talent-plan's key/value service.

include!("cluster.rs");

/// The `maxraftstate` of the course's tests.
const STATE_LIMIT: usize = 1000;

impl crate::PeerscopeLab {
    pub(crate) fn store_scenario() {
        scenario::run_store(|size, has_snapshots| Tester {
            config: super::Config::new(size, false, has_snapshots.then_some(STATE_LIMIT as _)),
            is_running: vec![true; size],
        });
    }
}

impl Cluster for Tester {
    fn start(&mut self, peer: usize, service: Service) {
        if !std::mem::replace(&mut self.is_running[peer], true) {
            self.config.start_server(peer);
        }
        network::serve(peer, &service);
    }

    fn crash(&mut self, peer: usize) {
        self.is_running[peer] = false;
        self.config.shutdown_server(peer);
    }

    fn partition(&mut self, minority: &[usize]) {
        partition(&self.config.net, minority);
    }

    fn leader_term(&self, peer: usize) -> Option<u64> {
        let servers = self.config.servers.lock().unwrap();
        servers.kvservers[peer].as_ref().filter(|node| node.is_leader()).map(|node| node.term() as u64)
    }

    fn submit(&mut self, _: usize, _: u64) -> Option<u64> {
        None
    }

    fn set_fault(&mut self, fault: Fault, is_active: bool) -> bool {
        set_fault(&self.config.net, fault, is_active)
    }
}

impl scenario::Store for Tester {
    fn add_clerk(&mut self) -> Box<dyn scenario::Clerk> {
        Box::new(Client(self.config.make_client(&Vec::from_iter(0..self.is_running.len()))))
    }
}

struct Client(super::super::client::Clerk);

impl scenario::Clerk for Client {
    fn get(&mut self, key: String) -> String {
        self.0.get(key)
    }

    fn put(&mut self, key: String, value: String) {
        self.0.put(key, value)
    }

    fn append(&mut self, key: String, value: String) {
        self.0.append(key, value)
    }
}
