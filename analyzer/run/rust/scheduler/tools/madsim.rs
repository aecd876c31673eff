//! Makes a copy of madsim 0.1 that reports its tasks, calls, faults and files to the runtime of a lab.

use std::io;
use std::path::Path;

use crate::edits::{self, Edit, edit};

const RPC: &[&str] = &["net/rpc.rs"];
const NET: &[&str] = &["net/mod.rs"];

const EDITS: &[Edit] = &[
    edit(
        RPC,
        &["self.send_to_raw(dst, req_tag, Box::new((rsp_tag, request)))"],
        "let [method, reply] = [std::any::type_name::<Req>(), std::any::type_name::<Rsp>()]; \
         let content = peerscope_lab::network::fields(&request); \
         let call = peerscope_lab::network::Call::send(&dst.to_string(), method, reply, &content); \
         let request = (call.request.clone(), request); $0",
    ),
    edit(RPC, &["assert_eq!(from, dst);"], "$0 call.end(\"ok\");"),
    edit(RPC, &["downcast::<(u64, Req)>()"], "downcast::<(u64, (peerscope_lab::network::Request, Req))>()"),
    edit(
        RPC,
        &["let rsp_future = f(req);"],
        "let (call, req) = req; let mut handler = call.handler(); \
         let rsp = handler.run(|| { call.receive(); f(req) }); \
         let rsp_future = handler.wrap(async move { \
             let rsp = rsp.await; call.reply(Some(peerscope_lab::network::fields(&rsp))); rsp });",
    ),
    edit(&["task.rs"], &["let info = self.info.clone();"], "$0 let future = peerscope_lab::task(future);"),
    // The copy of the solution names this, so that it is not used with an unedited madsim.
    edit(&["lib.rs"], &["mod context;"], "$0 #[doc(hidden)] pub mod edited_version_0_1 {}"),
    edit(&["lib.rs"], &["self.task.kill(addr);"], "$0 peerscope_lab::network::crash(&addr.to_string());"),
    edit(NET, &["network.clog(addr);"], "$0 peerscope_lab::network::cut(true, &[addr]);"),
    edit(NET, &["network.unclog(addr);"], "$0 peerscope_lab::network::cut(false, &[addr]);"),
    edit(NET, &["network.clog_link(addr1, addr2);"], "$0 peerscope_lab::network::cut(true, &[addr1, addr2]);"),
    edit(NET, &["network.unclog_link(addr1, addr2);"], "$0 peerscope_lab::network::cut(false, &[addr1, addr2]);"),
    edit(
        NET,
        &["network.update_config(f);"],
        "network.update_config(|it| { f(it); peerscope_lab::network::fault(\"drop\", it.packet_loss_rate > 0.0, &[]) });",
    ),
    edit(&["fs.rs"], &["data[offset as usize..end].copy_from_slice(&buf[..len]);"], "$0 peerscope_lab::persists();"),
    edit(&["time/mod.rs"], &["timer.expire(time);"], "peerscope_lab::follow_clock(time); $0"),
];

/// A `TypeId` has had 128 bits since Rust 1.72, so the original does not compile.
const OPTIONAL: &[Edit] = &[edit(
    RPC,
    &["unsafe { transmute(TypeId::of::<Req>()) }"],
    "std::any::type_name::<Req>().bytes().fold(0, |sum: u64, byte| sum.wrapping_mul(131) ^ u64::from(byte))",
)];

pub(crate) fn edit_copy(source: &Path, copy: &Path) -> io::Result<()> {
    edits::copy_directory(source, copy)?;
    edits::apply_all(EDITS, copy)?;
    edits::apply_fitting(OPTIONAL, copy)
}
