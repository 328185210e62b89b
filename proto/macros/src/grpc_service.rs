//! The attribute `grpc_service`.

use quote::format_ident;
use syn::{
    Error, File, FnArg, ImplItem, ImplItemFn, ItemImpl, Path, TypePath, parse_quote,
    visit_mut::{self, VisitMut},
};

use crate::boxed;

/// Returns the trait's implementation, which only forwards, and the inherent handlers.
pub(crate) fn expand(mut service: ItemImpl) -> syn::Result<File> {
    let Some((service_trait, _)) = &service.trait_ else {
        return Err(Error::new_spanned(&service.self_ty, "expected `impl Service for Type`"));
    };
    // One type may implement several services that have a method of the same name.
    let trait_name = service_trait.segments.last().map(|name| name.ident.to_string());
    let prefix = trait_name.unwrap_or_default().to_lowercase();

    let mut handlers = Vec::new();
    for item in &mut service.items {
        let ImplItem::Fn(method) = item else { continue };
        let mut handler = method.clone();
        handler.sig.ident = format_ident!("{prefix}_rpc_{}", method.sig.ident);
        AssociatedTypes(service_trait).visit_impl_item_fn_mut(&mut handler);

        *method = forward(method, &handler)?;
        handlers.push(boxed::expand(handler)?);
    }

    let service_type = &service.self_ty;
    Ok(parse_quote! {
        #service
        impl #service_type { #(#handlers)* }
    })
}

/// Returns a method that has the signature which `async_trait` declares, and calls the handler.
fn forward(method: &ImplItemFn, handler: &ImplItemFn) -> syn::Result<ImplItemFn> {
    let Some(FnArg::Typed(request)) = method.sig.inputs.last() else {
        return Err(Error::new_spanned(&method.sig, "a handler takes `&self` and a request"));
    };
    let request_type = &request.ty;
    let name = &method.sig.ident;
    let output = &method.sig.output;
    let handler = &handler.sig.ident;

    let mut forwarder: ImplItemFn = parse_quote! {
        fn #name<'service, 'future>(&'service self, request: #request_type) #output
        where
            'service: 'future,
            Self: 'future,
        {
            self.#handler(request)
        }
    };
    boxed::return_boxed_future(&mut forwarder.sig, &parse_quote!('future));
    Ok(forwarder)
}

/// Qualifies types such as `Self::WatchStream` with their trait, as an inherent method requires.
struct AssociatedTypes<'a>(&'a Path);

impl VisitMut for AssociatedTypes<'_> {
    fn visit_type_path_mut(&mut self, path: &mut TypePath) {
        let segments = &path.path.segments;
        if segments.len() == 2 && segments[0].ident == "Self" {
            let service_trait = self.0;
            let name = &segments[1];
            *path = parse_quote!(<Self as #service_trait>::#name);
        }
        visit_mut::visit_type_path_mut(self, path);
    }
}
