//! Generates the gRPC clients and servers with tonic, and makes them share code (ADR 0148).
//!
//! Their types and signatures stay those of tonic. Only the bodies of unary RPCs are replaced, with
//! calls of `src/unary.rs`.

use std::{collections::BTreeSet, mem};

use prost_build::{Method, Service, ServiceGenerator};
use protox::Compiler;
use quote::{ToTokens as _, format_ident};
use syn::{
    Arm, ImplItemFn, Lit, Pat, PatLit, TraitItemFn, parse_quote,
    visit_mut::{self, VisitMut},
};

/// This service keeps prost's codec, which decodes Raft messages and snapshots without a copy.
const RAFT_SERVICE: &str = "Peer";

/// The generator of the crate `proto`.
pub(crate) struct SharedCodeGenerator {
    /// The paths of the RPCs that have the option `query`.
    plain_queries: BTreeSet<String>,
    /// The Rust types of all requests and responses.
    messages: BTreeSet<String>,
}

impl SharedCodeGenerator {
    pub(crate) fn new(files: &Compiler) -> Self {
        let mut plain_queries = BTreeSet::new();
        for service in files.descriptor_pool().services() {
            for method in service.methods() {
                if method.options().extensions().any(|(option, _)| option.name() == "query") {
                    plain_queries.insert(format!("/{}/{}", service.full_name(), method.name()));
                }
            }
        }
        Self { plain_queries, messages: BTreeSet::new() }
    }
}

impl ServiceGenerator for SharedCodeGenerator {
    fn generate(&mut self, service: Service, output: &mut String) {
        let mut settings = tonic_prost_build::configure();
        if service.name != RAFT_SERVICE {
            settings = settings.codec_path("crate::codec::WireCodec");
        }
        let mut tonic = settings.service_generator();
        let mut code = String::new();
        tonic.generate(service.clone(), &mut code);
        tonic.finalize(&mut code);

        let mut file = syn::parse_file(&code).expect("tonic generates valid Rust");
        let mut rewriter =
            UnaryRewriter { service: &service, plain_queries: &self.plain_queries, rewritten: 0 };
        rewriter.visit_file_mut(&mut file);
        assert_eq!(
            rewriter.rewritten,
            2 * rewriter.methods().count(),
            "tonic's generated code has changed, so adapt {}",
            file!()
        );
        output.push_str(&file.into_token_stream().to_string());

        for method in service.methods {
            self.messages.extend([method.input_type, method.output_type]);
        }
    }

    fn finalize_package(&mut self, _package: &str, output: &mut String) {
        for message in mem::take(&mut self.messages) {
            output.push_str(&format!("crate::codec::impl_wire_format!({message});\n"));
        }
    }
}

/// Replaces the client's method and the server's match arm of each unary RPC.
struct UnaryRewriter<'a> {
    service: &'a Service,
    plain_queries: &'a BTreeSet<String>,
    rewritten: usize,
}

impl<'a> UnaryRewriter<'a> {
    fn methods(&self) -> impl Iterator<Item = &'a Method> + use<'a> {
        self.service.methods.iter().filter(|it| !it.client_streaming && !it.server_streaming)
    }

    fn path(&self, method: &Method) -> String {
        format!("/{}.{}/{}", self.service.package, self.service.proto_name, method.proto_name)
    }
}

impl VisitMut for UnaryRewriter<'_> {
    fn visit_impl_item_fn_mut(&mut self, function: &mut ImplItemFn) {
        let method = self.methods().find(|method| function.sig.ident == method.name);
        let Some(method) = method.filter(|_| function.sig.asyncness.is_some()) else {
            return visit_mut::visit_impl_item_fn_mut(self, function);
        };

        let path = self.path(method);
        function.block = parse_quote!({
            let request = crate::unary::encode_request(request.into_request());
            crate::unary::decode_response(crate::unary::call(&mut self.inner, #path, request).await)
        });
        self.rewritten += 1;
    }

    /// A node serves all plain queries with one function, so its service need not implement them.
    fn visit_trait_item_fn_mut(&mut self, function: &mut TraitItemFn) {
        let method = self.methods().find(|method| function.sig.ident == method.name);
        let Some(path) = method.map(|method| self.path(method)) else { return };
        if self.plain_queries.contains(&path) {
            function.default = Some(parse_quote!({ Err(tonic::Status::unimplemented(#path)) }));
            function.semi_token = None;
        }
    }

    fn visit_arm_mut(&mut self, arm: &mut Arm) {
        let Pat::Lit(PatLit { lit: Lit::Str(path), .. }) = &arm.pat else { return };
        let Some(method) = self.methods().find(|it| self.path(it) == path.value()) else { return };

        let name = format_ident!("{}", method.name);
        arm.body = parse_quote!({
            let server = crate::unary::Server::new(Default::default())
                .apply_compression_config(
                    self.accept_compression_encodings,
                    self.send_compression_encodings,
                )
                .apply_max_message_size_config(
                    self.max_decoding_message_size,
                    self.max_encoding_message_size,
                );
            let request = req.map(crate::unary::into_body);
            crate::unary::serve(server, self.inner.clone(), request, |it, request| it.#name(request))
        });
        self.rewritten += 1;
    }
}
