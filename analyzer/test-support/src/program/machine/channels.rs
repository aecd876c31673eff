//! Implements channel send, receive and select for the interpreter of generated test programs. Each operation records
//! its trace events and its true happens-before edges.

use super::Machine;

impl Machine<'_> {
    /// Whether a receive need not wait.
    pub(super) fn has_something(&self, channel: usize) -> bool {
        self.channels.get(&channel).is_some_and(|of| of.closed || of.sent > of.received)
    }

    /// The task is about to wait for all channels, and for a `timer` if it has one.
    pub(super) fn begin_select(&mut self, task: usize, timer: bool) {
        self.selects += 1;
        let select = self.selects;
        self.tasks[task].select = Some(select);
        for channel in 0..self.program.capacities.len() {
            self.emit(task, format_args!(r#""chan.recv","chan":{channel},"select":{select}"#));
        }
        if timer {
            self.emit(task, format_args!(r#""timer.set","timer":{task},"select":{select}"#));
        }
    }

    /// Completes the select: a channel is ready, or else the timer fires.
    pub(super) fn end_select(&mut self, task: usize) {
        let select = self.tasks[task].select.take();
        match (0..self.program.capacities.len()).find(|channel| self.has_something(*channel)) {
            Some(channel) => self.received(task, channel, select),
            None => {
                let select = select.unwrap_or_default();
                self.emit(task, format_args!(r#""timer.fire","timer":{task},"select":{select}"#));
            }
        }
    }

    pub(super) fn sent(&mut self, task: usize, channel: usize) {
        let of = self.channels.entry(channel).or_default();
        let offer = self.tasks[task].offers.take();
        let taken = offer.is_some_and(|offer| of.received >= offer);
        if of.closed && !taken {
            return self.emit(task, format_args!(r#""chan.sent","chan":{channel},"outcome":"closed""#));
        }
        if offer.is_none() {
            of.sent += 1;
            of.sent_after.push(self.tasks[task].last);
        }
        let seq = offer.unwrap_or(of.sent);
        // If the buffer had filled up, the send comes after the receive that freed its slot.
        let capacity = self.program.capacities[channel];
        let before = capacity.and_then(|capacity| (seq as usize).checked_sub(capacity + 1));
        let freed_slot = before.map(|before| of.received_at[before]);
        self.hears(task, freed_slot);
        self.emit(task, format_args!(r#""chan.sent","chan":{channel},"seq":{seq}"#));
    }

    /// The task receives, alone or as one case of the select of this number.
    pub(super) fn received(&mut self, task: usize, channel: usize, select: Option<u64>) {
        let select = select.map_or_else(String::new, |select| format!(",\"select\":{select}"));
        let of = self.channels.entry(channel).or_default();
        // On an unbuffered channel, a value that was not taken before the close is never delivered.
        if of.sent == of.received || of.closed && self.program.capacities[channel] == Some(0) {
            let closed_at = of.closed_at;
            self.hears(task, closed_at);
            return self.emit(task, format_args!(r#""chan.received","chan":{channel},"outcome":"closed"{select}"#));
        }
        of.received += 1;
        of.received_at.push(self.now as usize);
        let (seq, sent_after) = (of.received, of.sent_after[of.received as usize - 1]);
        self.hears(task, sent_after);
        self.emit(task, format_args!(r#""chan.received","chan":{channel},"seq":{seq}{select}"#));
    }
}
