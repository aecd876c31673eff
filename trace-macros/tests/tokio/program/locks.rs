// Included by `originals.rs`: code that exercises tokio's locks, semaphores, `Notify`, barriers and cells. It runs once
// on the original types and once on the tracked ones, and the results are compared.

fn mutexes() -> Seen {
    static MUTEX: Mutex<u32> = Mutex::const_new(1);
    let mut seen = Seen::new();
    run_here(async {
        let mut guard: MutexGuard<'_, u32> = MUTEX.lock().await;
        *guard += 1;
        see!(seen: guard, guard.to_string(), MUTEX, MUTEX.try_lock().is_err(), std::ptr::eq(MutexGuard::mutex(&guard), &MUTEX));
        drop(guard);
        let mutex = Arc::new(Mutex::new((1, 2)));
        let part: MappedMutexGuard<'_, u32> = MutexGuard::map(mutex.lock().await, |pair| &mut pair.0);
        see!(seen: part, part.to_string(), mutex.try_lock().is_err());
        drop(part);
        let part = MutexGuard::try_map(mutex.lock().await, |_| None::<&mut u32>).expect_err("there is none");
        let part = MutexGuard::try_map(part, |pair| Some(pair)).expect("there is one");
        let part = MappedMutexGuard::try_map(part, |_| None::<&mut u32>).expect_err("there is none");
        let part = MappedMutexGuard::try_map(part, |pair| Some(&mut pair.1)).expect("there is one");
        *MappedMutexGuard::map(part, |part| part) += 1;
        let owned: OwnedMutexGuard<(u32, u32)> = mutex.clone().lock_owned().await;
        see!(seen: owned, mutex.clone().try_lock_owned().is_err(), Arc::ptr_eq(OwnedMutexGuard::mutex(&owned), &mutex));
        let part = OwnedMutexGuard::try_map(owned, |_| None::<&mut u32>).expect_err("there is none");
        let part: OwnedMappedMutexGuard<(u32, u32)> = OwnedMutexGuard::try_map(part, |pair| Some(pair)).expect("one");
        let part = OwnedMappedMutexGuard::try_map(part, |_| None::<&mut u32>).expect_err("there is none");
        let part = OwnedMappedMutexGuard::try_map(part, |pair| Some(&mut pair.1)).expect("there is one");
        *OwnedMappedMutexGuard::map(part, |part| part) += 1;
        *OwnedMutexGuard::map(mutex.clone().try_lock_owned().expect("it is free"), |pair| &mut pair.0) += 1;
        let mut mutex = Arc::into_inner(mutex).expect("nobody else has it");
        mutex.get_mut().0 += 1;
        see!(seen: mutex.into_inner(), Mutex::<String>::default(), Mutex::from(3));
        let unsized_one: &Mutex<[u8]> = &Mutex::new([1, 2]);
        see!(seen: unsized_one.lock().await.len());
    });
    see!(seen: MUTEX.blocking_lock(), Arc::new(Mutex::new(5)).blocking_lock_owned());
    seen
}

fn rw_locks() -> Seen {
    static LOCK: RwLock<u32> = RwLock::const_new(1);
    static NARROW: RwLock<u32> = RwLock::const_with_max_readers(1, 1);
    let mut seen = Seen::new();
    run_here(async {
        let reads: RwLockReadGuard<'_, u32> = LOCK.read().await;
        see!(seen: reads, reads.to_string(), LOCK, LOCK.try_read(), LOCK.try_write().is_err());
        drop(reads);
        let reads = NARROW.read().await;
        see!(seen: NARROW.try_read().is_err(), RwLock::with_max_readers(2, 1));
        drop(reads);
        let lock = Arc::new(RwLock::new((1, 2)));
        let reads = RwLockReadGuard::try_map(lock.read().await, |_| None::<&u32>).expect_err("there is none");
        let reads = RwLockReadGuard::try_map(reads, |pair| Some(&pair.0)).expect("there is one");
        see!(seen: RwLockReadGuard::map(reads, |part| part));
        let mut writes: RwLockWriteGuard<'_, (u32, u32)> = lock.write().await;
        writes.0 += 1;
        let writes = RwLockWriteGuard::try_map(writes, |_| None::<&mut u32>).expect_err("there is none");
        let writes = RwLockWriteGuard::try_downgrade_map(writes, |_| None::<&u32>).expect_err("there is none");
        let reads = RwLockWriteGuard::try_downgrade_map(writes, |pair| Some(&pair.0)).expect("there is one");
        see!(seen: reads, lock.try_read());
        drop(reads);
        let reads = RwLockWriteGuard::downgrade_map(lock.try_write().expect("it is free"), |pair| &pair.1);
        see!(seen: reads, lock.try_write().is_err());
        drop(reads);
        drop(lock.write().await.downgrade());
        let part: RwLockMappedWriteGuard<'_, u32> = RwLockWriteGuard::map(lock.write().await, |pair| &mut pair.0);
        let part = RwLockMappedWriteGuard::try_map(part, |_| None::<&mut u32>).expect_err("there is none");
        let part = RwLockMappedWriteGuard::try_map(part, |part| Some(part)).expect("there is one");
        *RwLockMappedWriteGuard::map(part, |part| part) += 1;
        see!(seen: RwLockWriteGuard::into_mapped(lock.write().await));
        seen.extend(owned_by_the_lock(&lock).await);
        let mut lock = Arc::into_inner(lock).expect("nobody else has it");
        lock.get_mut().0 += 1;
        see!(seen: lock.into_inner(), RwLock::<String>::default(), RwLock::from(3));
    });
    see!(seen: LOCK.blocking_read(), LOCK.blocking_write());
    seen
}

async fn owned_by_the_lock(lock: &Arc<RwLock<(u32, u32)>>) -> Seen {
    let mut seen = Seen::new();
    let reads: OwnedRwLockReadGuard<(u32, u32)> = lock.clone().read_owned().await;
    see!(seen: reads, lock.clone().try_read_owned(), Arc::ptr_eq(OwnedRwLockReadGuard::rwlock(&reads), lock));
    let reads = OwnedRwLockReadGuard::try_map(reads, |_| None::<&u32>).expect_err("there is none");
    let reads = OwnedRwLockReadGuard::try_map(reads, |pair| Some(&pair.0)).expect("there is one");
    see!(seen: OwnedRwLockReadGuard::map(reads, |part| part));
    let writes: OwnedRwLockWriteGuard<(u32, u32)> = lock.clone().write_owned().await;
    see!(seen: writes, lock.clone().try_write_owned().is_err(), Arc::ptr_eq(OwnedRwLockWriteGuard::rwlock(&writes), lock));
    let writes = OwnedRwLockWriteGuard::try_map(writes, |_| None::<&mut u32>).expect_err("there is none");
    let writes = OwnedRwLockWriteGuard::try_downgrade_map(writes, |_| None::<&u32>).expect_err("there is none");
    see!(seen: OwnedRwLockWriteGuard::try_downgrade_map(writes, |pair| Some(&pair.0)).expect("there is one"));
    see!(seen: OwnedRwLockWriteGuard::downgrade_map(lock.clone().write_owned().await, |pair| &pair.1));
    see!(seen: lock.clone().try_write_owned().expect("it is free").downgrade());
    see!(seen: OwnedRwLockWriteGuard::into_mapped(lock.clone().write_owned().await));
    let part: OwnedRwLockMappedWriteGuard<(u32, u32), u32> =
        OwnedRwLockWriteGuard::map(lock.clone().write_owned().await, |pair| &mut pair.0);
    see!(seen: Arc::ptr_eq(OwnedRwLockMappedWriteGuard::rwlock(&part), lock));
    let part = OwnedRwLockMappedWriteGuard::try_map(part, |_| None::<&mut u32>).expect_err("there is none");
    let part = OwnedRwLockMappedWriteGuard::try_map(part, |part| Some(part)).expect("there is one");
    *OwnedRwLockMappedWriteGuard::map(part, |part| part) += 1;
    seen
}

fn semaphores() -> Seen {
    static SEMAPHORE: Semaphore = Semaphore::const_new(2);
    let mut seen = Seen::new();
    run_here(async {
        let mut permit: SemaphorePermit<'_> = SEMAPHORE.acquire().await.expect("it is open");
        see!(seen: SEMAPHORE, SEMAPHORE.available_permits(), SEMAPHORE.try_acquire_many(2).map(drop), permit.num_permits());
        permit.merge(SEMAPHORE.try_acquire().expect("there is one"));
        see!(seen: permit.split(3).map(drop), permit.split(1).map(drop), permit.num_permits(), SEMAPHORE.available_permits());
        see!(seen: std::ptr::eq(permit.semaphore(), &SEMAPHORE));
        permit.forget();
        SEMAPHORE.add_permits(2);
        see!(seen: SEMAPHORE.forget_permits(1), SEMAPHORE.acquire_many(2).await.map(drop), Semaphore::MAX_PERMITS);
        let semaphore = Arc::new(Semaphore::new(3));
        let mut permit: OwnedSemaphorePermit = semaphore.clone().acquire_owned().await.expect("it is open");
        permit.merge(semaphore.clone().try_acquire_owned().expect("there is one"));
        see!(seen: permit.num_permits(), permit.split(1).map(drop), Arc::ptr_eq(permit.semaphore(), &semaphore));
        permit.forget();
        see!(seen: semaphore.clone().acquire_many_owned(2).await.map(drop), semaphore.clone().try_acquire_many_owned(3).map(drop));
        semaphore.close();
        see!(seen: semaphore.is_closed(), semaphore.acquire().await.map(drop), semaphore.try_acquire().map(drop));
    });
    let semaphore = Arc::new(Semaphore::new(2));
    see!(seen: semaphore.blocking_acquire().map(drop), semaphore.blocking_acquire_many(2).map(drop));
    see!(seen: semaphore.clone().blocking_acquire_owned().map(drop), semaphore.blocking_acquire_many_owned(2).map(drop));
    seen
}

fn notifies() -> Seen {
    static NOTIFY: Notify = Notify::const_new();
    let mut seen = Seen::new();
    run_here(async {
        NOTIFY.notify_one();
        NOTIFY.notified().await;
        let mut waits = pin!(NOTIFY.notified());
        see!(seen: waits.as_mut().enable(), first_poll(waits.as_mut()));
        NOTIFY.notify_waiters();
        see!(seen: first_poll(waits.as_mut()), first_poll(pin!(NOTIFY.notified())));
        let notify = Arc::new(Notify::default());
        let (mut first, mut last) = (pin!(notify.clone().notified_owned()), pin!(notify.clone().notified_owned()));
        see!(seen: first_poll(first.as_mut()), last.as_mut().enable());
        notify.notify_last();
        see!(seen: first_poll(first.as_mut()), first_poll(last.as_mut()));
        drop(notify);
        see!(seen: first_poll(first.as_mut()));
    });
    seen
}

fn barriers() -> Seen {
    let mut seen = Seen::new();
    run_here(async {
        let barrier = Barrier::new(2);
        let (one, other) = tokio::join!(barrier.wait(), barrier.wait());
        see!(seen: one.is_leader() != other.is_leader(), Barrier::new(0).wait().await.is_leader());
    });
    seen
}

fn cells() -> Seen {
    static CELL: OnceCell<u32> = OnceCell::const_new();
    static SET: OnceCell<u32> = OnceCell::const_new_with(9);
    let mut seen = Seen::new();
    run_here(async {
        see!(seen: CELL, CELL.get(), CELL.initialized(), CELL.get_or_try_init(|| async { Err::<u32, _>("no") }).await);
        let mut stuck = Box::pin(CELL.get_or_init(pending));
        see!(seen: first_poll(stuck.as_mut()), CELL.set(1).map_err(|error| matches!(error, SetError::InitializingError(1))));
        drop(stuck);
        see!(seen: CELL.get_or_init(async || 2).await, CELL.get_or_init(pending).await, CELL.set(3), SET.get());
        see!(seen: CELL.get_or_try_init(pending::<Result<u32, ()>>).await, CELL.clone() == OnceCell::from(2));
        let mut cell = OnceCell::new_with(Some(4));
        cell.get_mut().into_iter().for_each(|value| *value += 1);
        see!(seen: cell.take(), cell.set(6), cell.into_inner(), OnceCell::<u32>::default(), OnceCell::<u32>::new());
    });
    seen
}

fn latches() -> Seen {
    static LATCH: SetOnce<u32> = SetOnce::const_new();
    static SET: SetOnce<u32> = SetOnce::const_new_with(9);
    let mut seen = Seen::new();
    run_here(async {
        let mut waits = pin!(LATCH.wait());
        see!(seen: LATCH, LATCH.get(), LATCH.initialized(), first_poll(waits.as_mut()), LATCH.set(1), LATCH.set(2));
        see!(seen: waits.await, LATCH.wait().await, LATCH.clone() == SetOnce::from(1), SET.get());
        see!(seen: SetOnce::new_with(Some(4)).into_inner(), SetOnce::<u32>::default(), SetOnce::<u32>::new());
    });
    seen
}
