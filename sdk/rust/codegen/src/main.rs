//! Generates the messages of the gRPC API, and the path and response type of each request.
//!
//! Usage: `streambus-codegen DESCRIPTOR_SET FOLDER`

use prost::Message;
use prost_build::{Config, Service, ServiceGenerator};

/// Implements `Method` instead of generating a client for each service, so that all calls share one retry loop.
struct Methods;

impl ServiceGenerator for Methods {
    fn generate(&mut self, service: Service, code: &mut String) {
        for method in &service.methods {
            let path = format!("/{}.{}/{}", service.package, service.proto_name, method.proto_name);
            *code += &format!(
                "impl Method for {} {{ type Response = {}; const PATH: &str = {path:?}; }}\n",
                method.input_type, method.output_type
            );
        }
    }
}

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let [descriptors, folder] = &std::env::args().skip(1).collect::<Vec<_>>()[..] else {
        return Err("usage: streambus-codegen DESCRIPTOR_SET FOLDER".into());
    };
    Config::new()
        .bytes(["."])
        .btree_map(["."])
        .boxed(".streambus.v1.Record.origin")
        .disable_comments(["."])
        .service_generator(Box::new(Methods))
        .out_dir(folder)
        .compile_fds(Message::decode(&*std::fs::read(descriptors)?)?)?;
    Ok(())
}
