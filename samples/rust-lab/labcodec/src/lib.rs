//! Encodes messages as their fields in order. It replaces the course's wrapper of prost.

use std::collections::BTreeMap;
use std::fmt::Debug;

pub type EncodeError = std::convert::Infallible;

/// The bytes are not an encoding of the requested type.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DecodeError;

pub trait Message: Debug + Default + Send + Sync {
    fn write(&self, output: &mut Vec<u8>);
    /// Removes one value from the start of `input`.
    fn read(input: &mut &[u8]) -> Option<Self>;
}

pub fn encode<M: Message>(message: &M, buf: &mut Vec<u8>) -> Result<(), EncodeError> {
    message.write(buf);
    Ok(())
}

pub fn decode<M: Message>(mut buf: &[u8]) -> Result<M, DecodeError> {
    match M::read(&mut buf) {
        Some(message) if buf.is_empty() => Ok(message),
        _ => Err(DecodeError),
    }
}

/// Implements [`Message`] for a struct, given all its fields.
#[macro_export]
macro_rules! message {
    ($name:ident: $($field:ident),+) => {
        impl $crate::Message for $name {
            fn write(&self, output: &mut Vec<u8>) {
                $($crate::Message::write(&self.$field, output);)+
            }

            fn read(input: &mut &[u8]) -> Option<Self> {
                Some($name { $($field: $crate::Message::read(input)?),+ })
            }
        }
    };
}

macro_rules! integers {
    ($($name:ty),+) => {$(
        impl Message for $name {
            fn write(&self, output: &mut Vec<u8>) {
                output.extend_from_slice(&self.to_le_bytes());
            }

            fn read(input: &mut &[u8]) -> Option<Self> {
                let (bytes, rest) = input.split_first_chunk()?;
                *input = rest;
                Some(Self::from_le_bytes(*bytes))
            }
        }
    )+};
}

integers!(u8, i32, i64, u64, usize);

impl Message for bool {
    fn write(&self, output: &mut Vec<u8>) {
        output.push(u8::from(*self));
    }

    fn read(input: &mut &[u8]) -> Option<Self> {
        Some(u8::read(input)? != 0)
    }
}

impl Message for String {
    fn write(&self, output: &mut Vec<u8>) {
        self.len().write(output);
        output.extend_from_slice(self.as_bytes());
    }

    fn read(input: &mut &[u8]) -> Option<Self> {
        String::from_utf8(Vec::read(input)?).ok()
    }
}

impl<T: Message> Message for Option<T> {
    fn write(&self, output: &mut Vec<u8>) {
        self.is_some().write(output);
        if let Some(value) = self {
            value.write(output);
        }
    }

    fn read(input: &mut &[u8]) -> Option<Self> {
        Some(if bool::read(input)? { Some(T::read(input)?) } else { None })
    }
}

impl<T: Message> Message for Vec<T> {
    fn write(&self, output: &mut Vec<u8>) {
        self.len().write(output);
        for item in self {
            item.write(output);
        }
    }

    fn read(input: &mut &[u8]) -> Option<Self> {
        (0..usize::read(input)?).map(|_| T::read(input)).collect()
    }
}

impl<K: Message + Ord, V: Message> Message for BTreeMap<K, V> {
    fn write(&self, output: &mut Vec<u8>) {
        self.len().write(output);
        for (key, value) in self {
            key.write(output);
            value.write(output);
        }
    }

    fn read(input: &mut &[u8]) -> Option<Self> {
        (0..usize::read(input)?).map(|_| Some((K::read(input)?, V::read(input)?))).collect()
    }
}
