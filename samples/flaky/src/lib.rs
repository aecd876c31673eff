//! A test subject for the simulator: a bank account that two threads overdraw about once in a few thousand runs.

use std::sync::Mutex;

/// ```
/// assert!(!flaky::Account::new(50).withdraw(100));
/// ```
pub struct Account {
    balance: Mutex<i64>,
}

impl Account {
    pub fn new(balance: i64) -> Account {
        Account { balance: Mutex::new(balance) }
    }

    pub fn balance(&self) -> i64 {
        *self.balance.lock().unwrap()
    }

    /// Returns whether the balance covered `amount`.
    pub fn withdraw(&self, amount: i64) -> bool {
        let is_covered = *self.balance.lock().unwrap() >= amount; // the check
        if is_covered {
            *self.balance.lock().unwrap() -= amount; // the update
        }
        is_covered
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn is_never_overdrawn() {
        let account = Account::new(100);
        std::thread::scope(|scope| {
            scope.spawn(|| account.withdraw(100));
            scope.spawn(|| account.withdraw(100));
        });
        assert_eq!(account.balance(), 0);
    }
}
