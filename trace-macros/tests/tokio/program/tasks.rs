// Included by `originals.rs`: code that exercises tokio's tasks, runtimes and timers. It runs once on the original
// types and once on the tracked ones, and the results are compared.

fn tasks() -> Seen {
    let mut seen = Seen::new();
    run_here(async {
        let handle: JoinHandle<u32> = tokio::spawn(async { 1 });
        see!(seen: handle.is_finished(), handle.id() == handle.abort_handle().id(), handle.await.expect("it ends well"));
        let stuck = task::spawn(pending::<()>());
        stuck.abort();
        see!(seen: stuck.await.expect_err("it was aborted").is_cancelled(), task::spawn_blocking(|| 2).await.map_err(drop));
        let panics = tokio::spawn(async { panic!("of a task") }).await;
        see!(seen: panics.expect_err("it panicked").into_panic().downcast_ref::<&str>());
        task::yield_now().await;
        see!(seen: task::unconstrained(ready(3)).await);
    });
    seen
}

fn sets() -> Seen {
    let mut seen = Seen::new();
    run_here(async {
        let mut set: JoinSet<u32> = JoinSet::new();
        let id = set.spawn(ready(1)).id();
        see!(seen: set.len(), set.is_empty(), set.join_next_with_id().await.map(|joined| joined.map_err(drop) == Ok((id, 1))));
        set.spawn_on(ready(2), &Handle::current());
        see!(seen: set.join_next().await.map(|joined| joined.map_err(drop)));
        set.spawn_blocking(|| 3);
        set.spawn_blocking_on(|| 3, &Handle::current());
        see!(seen: set.join_next().await.map(|joined| joined.map_err(drop)), set.join_all().await);
        let mut set = JoinSet::from_iter([ready(4)]);
        set.extend([ready(4)]);
        see!(seen: set.try_join_next().is_none(), set.try_join_next_with_id().is_none());
        see!(seen: poll_fn(|context| set.poll_join_next(context)).await.map(|joined| joined.map_err(drop)));
        see!(seen: poll_fn(|context| set.poll_join_next_with_id(context)).await.is_some());
        let mut set = JoinSet::default();
        set.spawn(pending::<()>());
        set.abort_all();
        see!(seen: set.join_next().await.expect("there is one").expect_err("it was aborted").is_cancelled());
        set.spawn(pending());
        set.shutdown().await;
        set.spawn(pending());
        set.detach_all();
        see!(seen: set);
    });
    seen
}

fn local_tasks() -> Seen {
    let mut seen = Seen::new();
    let runtime: Runtime = Builder::new_current_thread().build().expect("a runtime");
    let local = LocalSet::new();
    let handle = local.spawn_local(ready(1));
    see!(seen: local.block_on(&runtime, handle).map_err(drop), local.id() == runtime.handle().id());
    runtime.block_on(async {
        let within = local.run_until(async {
            let mut set = JoinSet::new();
            set.spawn_local(ready(2));
            see!(seen: task::spawn_local(ready(3)).await.map_err(drop), set.join_all().await);
        });
        within.await;
        let mut set = JoinSet::new();
        set.spawn_local_on(ready(4), &local);
        let _entered = local.enter();
        drop(task::spawn_local(ready(5)));
        local.await;
        see!(seen: set.join_all().await);
    });
    seen
}

fn times() -> Seen {
    let mut seen = Seen::new();
    run_here(async {
        let begin = Instant::now();
        time::sleep(SOON).await;
        time::sleep_until(begin + 2 * SOON).await;
        see!(seen: begin.elapsed());
        let mut sleep = pin!(time::sleep(SOON));
        see!(seen: sleep.is_elapsed(), sleep.deadline() == begin + 3 * SOON);
        sleep.as_mut().reset(begin + 4 * SOON);
        sleep.await;
        see!(seen: begin.elapsed(), time::timeout(SOON, ready(1)).await, time::timeout(SOON, pending::<()>()).await);
        see!(seen: time::timeout_at(begin, pending::<()>()).await, begin.elapsed());
        let mut limited = time::timeout(SOON, ready(2));
        see!(seen: limited.get_ref(), limited.get_mut(), limited.into_inner().await);
        let mut ticks = time::interval(SOON);
        ticks.tick().await;
        ticks.tick().await;
        see!(seen: begin.elapsed(), ticks.period(), ticks.missed_tick_behavior());
        ticks.set_missed_tick_behavior(time::MissedTickBehavior::Skip);
        ticks.reset();
        ticks.reset_after(SOON);
        ticks.reset_at(begin + 9 * SOON);
        ticks.tick().await;
        see!(seen: begin.elapsed());
        ticks.reset_immediately();
        poll_fn(|context| ticks.poll_tick(context)).await;
        time::interval_at(begin + 11 * SOON, SOON).tick().await;
        see!(seen: begin.elapsed());
    });
    seen
}

fn runtimes() -> Seen {
    let mut seen = Seen::new();
    let runtime: Runtime = Builder::new_multi_thread()
        .worker_threads(1)
        .max_blocking_threads(2)
        .name("runtime")
        .thread_name("worker")
        .thread_stack_size(1 << 20)
        .thread_keep_alive(SOON)
        .on_thread_start(|| ())
        .on_thread_stop(|| ())
        .on_thread_park(|| ())
        .on_thread_unpark(|| ())
        .global_queue_interval(31)
        .event_interval(61)
        .enable_time()
        .build()
        .expect("a runtime");
    let spawned = runtime.spawn(async { std::thread::current().name().map(str::to_owned) });
    see!(seen: runtime.block_on(spawned).map_err(drop), runtime.block_on(runtime.spawn_blocking(|| 1)).map_err(drop));
    let handle: Handle = runtime.handle().clone();
    see!(seen: handle.runtime_flavor() == RuntimeFlavor::MultiThread, handle.name(), handle.metrics().num_workers());
    see!(seen: handle.block_on(handle.spawn(ready(2))).map_err(drop), handle.block_on(handle.spawn_blocking(|| 3)).map_err(drop));
    let entered = runtime.enter();
    see!(seen: Handle::current().id() == handle.id(), Handle::try_current().is_ok(), runtime.metrics().num_workers());
    drop(entered);
    see!(seen: Handle::try_current().map(drop).map_err(|error| error.is_missing_context()));
    runtime.shutdown_timeout(SOON);
    let builder = &mut Builder::new_multi_thread();
    builder.thread_name_fn(|| "named".into()).build().expect("a runtime").shutdown_background();
    see!(seen: Runtime::new().expect("a runtime").block_on(ready(4)));
    let local: LocalRuntime = Builder::new_current_thread().build_local(Default::default()).expect("a runtime");
    see!(seen: local.block_on(local.spawn_local(ready(5))).map_err(drop), local.handle().runtime_flavor() == RuntimeFlavor::CurrentThread);
    see!(seen: local.block_on(local.spawn_blocking(|| 6)).map_err(drop), LocalRuntime::new().is_ok());
    seen
}
