//! The attribute `boxed`.

use syn::{
    Error, ImplItemFn, Lifetime, Receiver, ReturnType, Signature, Type, TypeReference, parse_quote,
    visit_mut::{self, VisitMut},
};

/// Rewrites a function or a method.
pub(crate) fn expand(mut function: ImplItemFn) -> syn::Result<ImplItemFn> {
    let signature = &mut function.sig;
    if signature.asyncness.is_none() || !signature.generics.params.is_empty() {
        return Err(Error::new_spanned(signature, "expected an `async fn` that is not generic"));
    }

    // One lifetime for all arguments needs no bounds, which would slow the compiler down.
    let lifetime: Lifetime = parse_quote!('future);
    ElidedLifetimes(&lifetime).visit_signature_mut(signature);
    signature.generics = parse_quote!(<#lifetime>);
    let output = return_boxed_future(signature, &lifetime);

    let statements = &function.block.stmts;
    function.block = parse_quote!({
        ::std::boxed::Box::pin(async move {
            // An async block takes its type from its first `return`. The body's coercions need it.
            if let Some(never) = None::<#output> {
                return never;
            }
            #(#statements)*
        })
    });
    // The compiler would otherwise leave such a small function, and its future, to each caller.
    function.attrs.push(parse_quote!(#[inline(never)]));
    function.attrs.push(parse_quote!(#[allow(clippy::type_complexity)]));
    Ok(function)
}

/// Turns the signature of an `async fn` into that of a function that returns a boxed future.
/// Returns the type of that future's output.
pub(crate) fn return_boxed_future(signature: &mut Signature, lifetime: &Lifetime) -> Type {
    let output: Type = match &signature.output {
        ReturnType::Default => parse_quote!(()),
        ReturnType::Type(_, output) => (**output).clone(),
    };
    signature.asyncness = None;
    signature.output = parse_quote! {
        -> ::std::pin::Pin<::std::boxed::Box<
            dyn ::std::future::Future<Output = #output> + ::std::marker::Send + #lifetime
        >>
    };
    output
}

/// Gives a name to each elided lifetime.
struct ElidedLifetimes<'a>(&'a Lifetime);

impl VisitMut for ElidedLifetimes<'_> {
    fn visit_receiver_mut(&mut self, receiver: &mut Receiver) {
        if let syn::ReceiverKind::Reference(_, lifetime, _) = &mut receiver.kind {
            lifetime.get_or_insert_with(|| self.0.clone());
        }
        visit_mut::visit_receiver_mut(self, receiver);
    }

    fn visit_type_reference_mut(&mut self, reference: &mut TypeReference) {
        reference.lifetime.get_or_insert_with(|| self.0.clone());
        visit_mut::visit_type_reference_mut(self, reference);
    }

    fn visit_lifetime_mut(&mut self, lifetime: &mut Lifetime) {
        if lifetime.ident == "_" {
            lifetime.clone_from(self.0);
        }
    }
}
