// Included by `originals.rs`: code that exercises tokio's channels. It runs once on the original types and once on the
// tracked ones, and the results are compared.

fn queues() -> Seen {
    let mut seen = Seen::new();
    run_here(async {
        let (sender, mut receiver): (mpsc::Sender<u32>, mpsc::Receiver<u32>) = mpsc::channel(4);
        see!(seen: sender.send(1).await, sender.try_send(2), sender.send_timeout(3, SOON).await, sender.send(4).await);
        see!(seen: sender.try_send(5), sender.send_timeout(6, SOON).await, sender.capacity(), sender.max_capacity());
        see!(seen: receiver.len(), receiver.is_empty(), receiver.capacity(), receiver.max_capacity());
        see!(seen: receiver.recv().await, receiver.try_recv());
        see!(seen: poll_fn(|context| receiver.poll_recv(context)).await);
        let (mut many, mut more) = (vec![0], Vec::new());
        see!(seen: receiver.recv_many(&mut many, 0).await, receiver.recv_many(&mut many, 9).await, many);
        see!(seen: receiver.try_recv(), receiver.is_closed(), sender.is_closed());
        let weak = sender.downgrade();
        see!(seen: sender.strong_count(), sender.weak_count(), weak.strong_count(), weak.clone().weak_count());
        see!(seen: receiver.sender_strong_count(), receiver.sender_weak_count());
        let again = weak.upgrade().expect("there is a sender");
        see!(seen: again.same_channel(&sender), again.same_channel(&mpsc::channel(1).0));
        drop(sender);
        see!(seen: again.send(7).await, again.send(8).await);
        see!(seen: poll_fn(|context| receiver.poll_recv_many(context, &mut more, 1)).await, more);
        drop(again);
        see!(seen: weak.upgrade().is_none(), receiver.is_closed(), receiver.recv().await, receiver.recv().await);
        see!(seen: receiver.try_recv(), receiver.recv_many(&mut more, 2).await);

        let (sender, mut receiver) = mpsc::channel(1);
        receiver.close();
        see!(seen: sender.send(1).await, sender.try_send(2), sender.send_timeout(3, SOON).await, sender.is_closed());
        drop(receiver);
        sender.closed().await;
    });
    let (sender, mut receiver) = mpsc::channel(3);
    let mut many = Vec::new();
    see!(seen: sender.blocking_send(1), receiver.blocking_recv(), sender.blocking_send(2), sender.blocking_send(3));
    see!(seen: receiver.blocking_recv_many(&mut many, 0), receiver.blocking_recv_many(&mut many, 5), many);
    drop(sender);
    see!(seen: receiver.blocking_recv(), receiver.blocking_recv_many(&mut many, 5));
    let (sender, _) = mpsc::channel(1);
    see!(seen: sender.blocking_send(4));
    seen
}

fn room() -> Seen {
    let mut seen = Seen::new();
    run_here(async {
        let (sender, mut receiver) = mpsc::channel(3);
        let permit: mpsc::Permit<'_, u32> = sender.reserve().await.expect("there is room");
        see!(seen: sender.capacity());
        permit.send(1);
        drop(sender.try_reserve().expect("there is room"));
        let mut permits: mpsc::PermitIterator<'_, u32> = sender.reserve_many(2).await.expect("there is room");
        see!(seen: permits.len(), permits.size_hint(), sender.try_reserve().map(drop));
        permits.next().expect("there are two").send(2);
        drop(permits);
        see!(seen: sender.try_reserve_many(1).expect("there is room").map(|permit| permit.send(3)).count());
        see!(seen: sender.try_reserve_many(1).map(drop), sender.try_reserve_many(0).map(drop));
        let sender = sender.try_reserve_owned().expect_err("it is full").into_inner();
        see!(seen: receiver.recv().await, receiver.recv().await, receiver.recv().await);
        let permit: mpsc::OwnedPermit<u32> = sender.reserve_owned().await.expect("there is room");
        see!(seen: permit.same_channel(&permit), permit.same_channel_as_sender(&mpsc::channel(1).0));
        let sender = permit.send(4);
        let sender = sender.try_reserve_owned().expect("there is room").release();
        see!(seen: receiver.recv().await, sender.capacity());
        receiver.close();
        see!(seen: sender.reserve().await.map(drop), sender.reserve_many(1).await.map(drop));
        see!(seen: sender.try_reserve().map(drop), sender.try_reserve_many(1).map(drop));
        see!(seen: sender.clone().try_reserve_owned().map(drop).is_err(), sender.reserve_owned().await.map(drop));
    });
    seen
}

fn unbounded_queues() -> Seen {
    let mut seen = Seen::new();
    run_here(async {
        let (sender, mut receiver): (mpsc::UnboundedSender<u32>, mpsc::UnboundedReceiver<u32>) =
            mpsc::unbounded_channel();
        (1..=6).for_each(|value| sender.send(value).expect("it is open"));
        see!(seen: receiver.len(), receiver.is_empty(), receiver.recv().await, receiver.try_recv());
        see!(seen: poll_fn(|context| receiver.poll_recv(context)).await);
        let mut many = Vec::new();
        see!(seen: receiver.recv_many(&mut many, 1).await);
        see!(seen: poll_fn(|context| receiver.poll_recv_many(context, &mut many, 1)).await, many);
        let weak = sender.downgrade();
        see!(seen: sender.strong_count(), sender.weak_count(), weak.strong_count(), weak.clone().weak_count());
        see!(seen: receiver.sender_strong_count(), receiver.sender_weak_count(), receiver.is_closed());
        let again = weak.upgrade().expect("there is a sender");
        see!(seen: again.same_channel(&sender), again.same_channel(&mpsc::unbounded_channel().0), again.is_closed());
        receiver.close();
        see!(seen: sender.send(7), receiver.recv().await, receiver.recv().await, receiver.try_recv());
        drop(receiver);
        sender.closed().await;
        drop((sender, again));
        see!(seen: weak.upgrade().is_none());
    });
    let (sender, mut receiver) = mpsc::unbounded_channel();
    let mut many = Vec::new();
    (1..4).for_each(|value| sender.send(value).expect("it is open"));
    drop(sender);
    see!(seen: receiver.blocking_recv(), receiver.blocking_recv_many(&mut many, 9), many, receiver.blocking_recv());
    seen
}

fn answers() -> Seen {
    let mut seen = Seen::new();
    run_here(async {
        let (sender, mut receiver): (oneshot::Sender<u32>, oneshot::Receiver<u32>) = oneshot::channel();
        see!(seen: sender.is_closed(), receiver.try_recv(), receiver.is_empty(), receiver.is_terminated());
        see!(seen: sender.send(1), receiver.is_empty(), (&mut receiver).await, receiver.is_terminated());
        let (sender, mut receiver) = oneshot::channel();
        see!(seen: sender.send(2), receiver.try_recv(), receiver.try_recv());
        let (mut sender, mut receiver) = oneshot::channel::<u32>();
        see!(seen: first_poll(pin!(poll_fn(|context| sender.poll_closed(context)))));
        receiver.close();
        sender.closed().await;
        see!(seen: sender.is_closed(), sender.send(3), receiver.await);
    });
    let (sender, receiver) = oneshot::channel();
    see!(seen: sender.send(4), receiver.blocking_recv());
    let (sender, receiver) = oneshot::channel::<u32>();
    drop(sender);
    see!(seen: receiver.blocking_recv());
    seen
}

fn latest_values() -> Seen {
    let mut seen = Seen::new();
    run_here(async {
        let (sender, mut receiver): (watch::Sender<u32>, watch::Receiver<u32>) = watch::channel(0);
        see!(seen: receiver, *receiver.borrow(), receiver.borrow().has_changed(), receiver.has_changed());
        see!(seen: sender.send(1), *sender.borrow(), sender.borrow(), receiver.has_changed(), receiver.changed().await);
        see!(seen: receiver.has_changed(), *receiver.borrow_and_update(), receiver.borrow_and_update().has_changed());
        sender.send_modify(|value| *value += 1);
        see!(seen: sender.send_if_modified(|_| false), sender.send_if_modified(|value| *value == 2));
        see!(seen: sender.send_replace(4), receiver.borrow().has_changed());
        receiver.mark_unchanged();
        see!(seen: receiver.has_changed());
        receiver.mark_changed();
        see!(seen: receiver.has_changed(), receiver.wait_for(|value| *value > 3).await.map(|value| *value));
        let other = sender.subscribe();
        see!(seen: sender.receiver_count(), sender.clone().sender_count(), other.same_channel(&receiver));
        see!(seen: sender.same_channel(&watch::Sender::new(0)), sender.is_closed(), *other.clone().borrow());
        drop(other);
        drop(sender);
        see!(seen: receiver.is_closed(), receiver.has_changed().is_err(), receiver.changed().await.is_err());
        see!(seen: receiver.wait_for(|value| *value > 9).await.is_err(), *receiver.borrow());

        let sender = watch::Sender::<String>::default();
        see!(seen: sender, sender.send("nobody hears".into()), sender.is_closed());
        sender.closed().await;
        let mut late = sender.subscribe();
        let mut change = pin!(late.changed());
        see!(seen: first_poll(change.as_mut()).is_pending(), sender.send_replace("somebody".into()));
        see!(seen: change.await);
    });
    seen
}

fn broadcasts() -> Seen {
    let mut seen = Seen::new();
    run_here(async {
        let (sender, mut receiver): (broadcast::Sender<u32>, broadcast::Receiver<u32>) = broadcast::channel(2);
        let mut other = sender.subscribe();
        see!(seen: sender, receiver, sender.receiver_count(), sender.send(1), sender.len(), sender.is_empty());
        see!(seen: receiver.recv().await, other.len(), other.is_empty(), other.try_recv(), other.try_recv());
        see!(seen: sender.send(2), sender.send(3), sender.send(4), receiver.recv().await, other.try_recv());
        see!(seen: receiver.recv().await, receiver.resubscribe().try_recv(), receiver.same_channel(&other));
        let weak = sender.downgrade();
        see!(seen: sender.strong_count(), sender.weak_count(), weak.strong_count(), weak.clone().weak_count());
        see!(seen: receiver.sender_strong_count(), receiver.sender_weak_count(), receiver.is_closed());
        let again = weak.upgrade().expect("there is a sender");
        see!(seen: again.same_channel(&sender), again.same_channel(&broadcast::Sender::new(1)));
        drop((sender, again));
        see!(seen: weak.upgrade().is_none(), receiver.is_closed(), receiver.recv().await, receiver.recv().await);
        see!(seen: receiver.try_recv());
        let sender = broadcast::Sender::new(1);
        see!(seen: sender.send(1));
        sender.closed().await;
        let mut late = sender.subscribe();
        see!(seen: sender.send(2), late.recv().await);
    });
    let (sender, mut receiver) = broadcast::channel(1);
    see!(seen: sender.send(1), receiver.blocking_recv(), sender.send(2), sender.send(3), receiver.blocking_recv());
    drop(sender);
    see!(seen: receiver.blocking_recv(), receiver.blocking_recv());
    seen
}
