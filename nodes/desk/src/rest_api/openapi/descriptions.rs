//! Turns the comments in the `.proto` files into OpenAPI descriptions.

use std::collections::HashMap;

use prost_reflect::{EnumDescriptor, FileDescriptor, MessageDescriptor, MethodDescriptor};

use crate::rest_api::{
    RestApi,
    fields::{Field, Format, enum_name},
};

/// The comments of all elements, by file name and source path.
pub(super) struct Descriptions<'a> {
    api: &'a RestApi,
    comments: HashMap<(String, Vec<i32>), String>,
}

impl<'a> Descriptions<'a> {
    pub(super) fn new(api: &'a RestApi) -> Self {
        let mut comments = HashMap::new();
        for file in api.pool.file_descriptor_protos() {
            for location in file.source_code_info.iter().flat_map(|info| &info.location) {
                let words: Vec<&str> = location.leading_comments().split_whitespace().collect();
                if !words.is_empty() {
                    let key = (file.name().to_owned(), location.path.clone());
                    comments.insert(key, words.join(" "));
                }
            }
        }
        Self { api, comments }
    }

    pub(super) fn of_rpc(&self, rpc: &MethodDescriptor) -> String {
        self.comment(&rpc.parent_file(), rpc.path())
    }

    pub(super) fn of_message(&self, message: &MessageDescriptor) -> String {
        self.comment(&message.parent_file(), message.path())
    }

    /// Describes a field in the terms of the REST API: other fields have their REST names, a time
    /// is null instead of 0, and enum values are listed.
    pub(super) fn of_field(&self, field: &Field, is_input: bool) -> String {
        let descriptor = &field.descriptor;
        let mut text = self.comment(&descriptor.parent_file(), descriptor.path());
        for other in self.api.fields.of(descriptor.parent_message()) {
            let (old, new) = (other.descriptor.name(), &other.name);
            text = text.replace(&format!("`{old}`"), &format!("`{new}`"));
        }
        match &field.format {
            Format::Tenant => "The tenant's name.".to_owned(),
            Format::Time if is_input => text.replace(". 0 means ", ". The default is "),
            Format::Time => text.replace(". 0 ", ". Null "),
            Format::Enum(enumeration) => {
                format!("{text}\n{}", self.of_values(enumeration)).trim().to_owned()
            }
            _ => text,
        }
    }

    pub(super) fn of_enum(&self, enumeration: &EnumDescriptor) -> String {
        let text = self.comment(&enumeration.parent_file(), enumeration.path());
        format!("{text}\n{}", self.of_values(enumeration)).trim().to_owned()
    }

    /// Returns a Markdown list of the values that have a comment.
    fn of_values(&self, enumeration: &EnumDescriptor) -> String {
        let mut list = String::new();
        for value in enumeration.values() {
            let comment = self.comment(&value.parent_file(), value.path());
            if let Some(name) = enum_name(&value).filter(|_| !comment.is_empty()) {
                list += &format!("\n- `{name}`: {comment}");
            }
        }
        list
    }

    fn comment(&self, file: &FileDescriptor, path: &[i32]) -> String {
        self.comments.get(&(file.name().to_owned(), path.to_vec())).cloned().unwrap_or_default()
    }
}
