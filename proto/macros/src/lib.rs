//! Attributes that make asynchronous code cheaper to compile (ADR 0148).

mod boxed;
mod grpc_service;

use proc_macro::TokenStream;
use quote::ToTokens as _;
use syn::parse_macro_input;

/// Replaces `#[tonic::async_trait]` on the implementation of a gRPC service.
///
/// `async_trait` puts lifetime bounds on each method. Under such bounds the compiler does not reuse
/// its proofs that a type is `Send`, so it examines the whole node again for each handler. This
/// attribute moves the handlers into inherent methods without bounds, and forwards to them.
#[proc_macro_attribute]
pub fn grpc_service(_: TokenStream, item: TokenStream) -> TokenStream {
    match grpc_service::expand(parse_macro_input!(item)) {
        Ok(implementations) => implementations.into_token_stream().into(),
        Err(error) => error.into_compile_error().into(),
    }
}

/// Makes an `async fn` return a boxed future that is `Send`.
///
/// A plain `async fn`, with everything that it awaits, is compiled in each crate that awaits it.
/// With this attribute it is compiled once, in its own crate, and each call allocates once. The
/// function must not be generic. An argument or a field of one that it never uses is dropped before
/// the future runs, so do not pass it a guard.
#[proc_macro_attribute]
pub fn boxed(_: TokenStream, item: TokenStream) -> TokenStream {
    match boxed::expand(parse_macro_input!(item)) {
        Ok(function) => function.into_token_stream().into(),
        Err(error) => error.into_compile_error().into(),
    }
}
