//! Only `Row` has an inversion across tests. The other types come close to one.

use std::sync::{Arc, Mutex, RwLock};

#[derive(Default)]
pub struct Board {
    heights: RwLock<Vec<usize>>,
}

#[derive(Default)]
pub struct Row {
    height: Mutex<usize>,
    board: Arc<Board>,
}

impl Row {
    pub fn draw(&self) -> usize {
        let height = self.height.lock().unwrap();
        let heights = self.board.heights.read().unwrap();
        *height + heights.len()
    }
}

impl Board {
    pub fn place(&self, row: &Row) {
        let mut heights = self.heights.write().unwrap();
        heights.push(*row.height.lock().unwrap());
    }
}

#[derive(Default)]
pub struct Buffer;

/// Its two buffers have the same type.
#[derive(Default)]
pub struct Screen {
    front: Mutex<Buffer>,
    frames: Mutex<u64>,
    back: Mutex<Buffer>,
    gate: Mutex<()>,
    cursor: Mutex<u8>,
    title: Mutex<String>,
}

impl Screen {
    pub fn show(&self) {
        let _front = self.front.lock();
        let _frames = self.frames.lock();
    }

    pub fn paint(&self) {
        let _frames = self.frames.lock();
        let _back = self.back.lock();
    }

    pub fn try_to_show(&self) {
        let _frames = self.frames.lock();
        let _front = self.front.try_lock();
    }

    pub fn click(&self) {
        let _gate = self.gate.lock();
        let _cursor = self.cursor.lock();
        let _title = self.title.lock();
    }

    pub fn rename(&self) {
        let _gate = self.gate.lock();
        let _title = self.title.lock();
        let _cursor = self.cursor.lock();
    }
}

#[cfg(test)]
mod joined {
    use super::*;

    #[test]
    fn draws() {
        Row::default().draw();
    }

    #[test]
    fn places() {
        let row = Row::default();
        row.board.place(&row);
    }

    #[test]
    fn shows_and_clicks() {
        let screen = Screen::default();
        screen.show();
        screen.click();
    }

    #[test]
    fn paints_and_renames() {
        let screen = Screen::default();
        screen.paint();
        screen.try_to_show();
        screen.rename();
    }

    #[test]
    fn inspects() {
        let screen = Screen::default();
        let _frames = screen.frames.lock();
        let _front = screen.front.lock();
    }
}

#[cfg(test)]
mod single {
    use std::sync::atomic::{AtomicBool, Ordering};
    use std::sync::mpsc;
    use std::thread;
    use std::time::Duration;

    use super::*;

    /// One thread draws and then calls `signal`. Much later, another calls `wait` and then places.
    fn draw_and_place(signal: impl FnOnce() + Send, wait: impl FnOnce() + Send) {
        let row = &Row::default();
        thread::scope(|scope| {
            scope.spawn(move || {
                row.draw();
                signal();
            });
            scope.spawn(move || {
                thread::sleep(Duration::from_secs(1));
                wait();
                row.board.place(row);
            });
        });
    }

    #[test]
    fn only_sleeps() {
        draw_and_place(|| (), || ());
    }

    #[test]
    fn ordered_by_a_channel() {
        let (sender, receiver) = mpsc::channel();
        draw_and_place(move || sender.send(()).unwrap(), move || receiver.recv().unwrap());
    }

    #[test]
    fn ordered_by_an_atomic() {
        let is_drawn = AtomicBool::new(false);
        draw_and_place(|| is_drawn.store(true, Ordering::SeqCst), || while !is_drawn.load(Ordering::SeqCst) {});
    }

    #[test]
    fn ordered_by_a_flag_in_a_lock() {
        let is_drawn = Mutex::new(false);
        draw_and_place(|| *is_drawn.lock().unwrap() = true, || while !*is_drawn.lock().unwrap() {});
    }

    #[test]
    fn ordered_by_a_join_that_does_not_wait() {
        let row = &Row::default();
        thread::scope(|scope| {
            let drawing = scope.spawn(|| row.draw());
            thread::sleep(Duration::from_secs(1));
            drawing.join().unwrap();
            scope.spawn(|| row.board.place(row));
        });
    }

    #[test]
    fn ordered_by_the_end_of_a_scope() {
        let row = &Row::default();
        thread::scope(|scope| {
            scope.spawn(|| row.draw());
            thread::sleep(Duration::from_secs(1));
        });
        row.board.place(row);
    }
}
