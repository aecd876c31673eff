//! A test program for the simulator. It withdraws the amount in its argument once a day, until the account is empty.

use std::time::{Duration, Instant};

fn main() {
    let amount = std::env::args().nth(1).and_then(|word| word.parse().ok()).unwrap_or(10);
    let (account, start) = (flaky::Account::new(100), Instant::now());
    while account.withdraw(amount) {
        std::thread::sleep(Duration::from_secs(86_400));
    }
    println!("empty after {} days", start.elapsed().as_secs() / 86_400);
}
