//! The gRPC codec of the generated clients and servers.
//!
//! prost's functions are generic over their buffer, so each crate that calls them compiles them
//! again, with all nested messages. [`WireFormat`] is not generic, and is compiled once, here.

use std::marker::PhantomData;

use bytes::{Buf as _, BufMut as _, Bytes};
use tonic::{
    Status,
    codec::{BufferSettings, Codec, DecodeBuf, Decoder, EncodeBuf, Encoder},
};

/// The protobuf encoding of a message. Every request and response of an RPC implements it.
pub trait WireFormat: Sized + Send + 'static {
    /// Encodes the message.
    fn to_wire(&self) -> Bytes;

    /// Decodes a message.
    ///
    /// # Errors
    ///
    /// Returns the status `Internal` for a malformed message, as gRPC specifies.
    fn from_wire(bytes: Bytes) -> Result<Self, Status>;
}

/// A message that is already encoded.
impl WireFormat for Bytes {
    fn to_wire(&self) -> Bytes {
        self.clone()
    }

    fn from_wire(bytes: Bytes) -> Result<Self, Status> {
        Ok(bytes)
    }
}

/// Implements [`WireFormat`] for a generated message.
macro_rules! impl_wire_format {
    ($message:ty) => {
        impl $crate::codec::WireFormat for $message {
            #[inline(never)]
            fn to_wire(&self) -> bytes::Bytes {
                prost::Message::encode_to_vec(self).into()
            }

            #[inline(never)]
            fn from_wire(bytes: bytes::Bytes) -> Result<Self, tonic::Status> {
                // Most other code decodes slices too, and an unoptimised build shares the functions.
                match prost::Message::decode(&bytes[..]) {
                    Ok(message) => Ok(message),
                    Err(error) => Err(tonic::Status::internal(error.to_string())),
                }
            }
        }
    };
}
pub(crate) use impl_wire_format;

/// A codec that sends messages of the type `Out` and receives those of the type `In`.
#[derive(Debug)]
pub struct WireCodec<Out, In> {
    buffers: BufferSettings,
    messages: PhantomData<fn(Out) -> In>,
}

impl<Out, In> WireCodec<Out, In> {
    /// Creates a codec whose buffers have other sizes than tonic's default.
    #[must_use]
    pub const fn with_buffers(buffers: BufferSettings) -> Self {
        Self { buffers, messages: PhantomData }
    }
}

impl<Out, In> Default for WireCodec<Out, In> {
    fn default() -> Self {
        Self::with_buffers(BufferSettings::default())
    }
}

impl<Out: WireFormat, In: WireFormat> Codec for WireCodec<Out, In> {
    type Encode = Out;
    type Decode = In;
    type Encoder = Self;
    type Decoder = Self;

    fn encoder(&mut self) -> Self {
        Self::with_buffers(self.buffers)
    }

    fn decoder(&mut self) -> Self {
        Self::with_buffers(self.buffers)
    }
}

impl<Out: WireFormat, In> Encoder for WireCodec<Out, In> {
    type Item = Out;
    type Error = Status;

    fn encode(&mut self, message: Out, buffer: &mut EncodeBuf<'_>) -> Result<(), Status> {
        buffer.put_slice(&message.to_wire());
        Ok(())
    }

    fn buffer_settings(&self) -> BufferSettings {
        self.buffers
    }
}

impl<Out, In: WireFormat> Decoder for WireCodec<Out, In> {
    type Item = In;
    type Error = Status;

    fn decode(&mut self, buffer: &mut DecodeBuf<'_>) -> Result<Option<In>, Status> {
        In::from_wire(buffer.copy_to_bytes(buffer.remaining())).map(Some)
    }

    fn buffer_settings(&self) -> BufferSettings {
        self.buffers
    }
}
