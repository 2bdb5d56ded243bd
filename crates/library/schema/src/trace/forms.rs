//! Finds the [`JsonForm`] of a type by trying its `Deserialize`. Nothing of it is in the replicated state.

use super::omission::{Omission, omit};
use super::probe::Format;
use super::{look_as, trace};
use crate::json_form::{JsonForm, TextForm, UnknownForm};
use crate::shape::{Kind, Shape};
use serde::Serialize;
use serde::de::DeserializeOwned;

impl JsonForm {
    /// The notes on a type that is only written.
    ///
    /// # Errors
    /// If a part of it has a form for people that no verifier knows.
    pub fn of_answer<T: DeserializeOwned>() -> Result<Self, UnknownForm> {
        let tracer = trace::<T>();
        let mut form = Self::default();
        for (position, (node, path)) in tracer.nodes.iter().zip(&tracer.paths).enumerate() {
            if let Some(seen) = look_as::<T>(path, Format::Readable)
                && seen.kind != node.kind
            {
                form.texts.insert(position, TextForm::of_type(seen.name).ok_or(UnknownForm(seen.name))?);
            }
        }
        Ok(form)
    }

    /// The notes on a type that is read, which include the defaults of its fields.
    ///
    /// # Errors
    /// As those of [`JsonForm::of_answer`].
    pub fn of_operation<T: Serialize + DeserializeOwned>() -> Result<Self, UnknownForm> {
        let mut form = Self::of_answer::<T>()?;
        let tracer = trace::<T>();
        let shape = Shape(tracer.nodes);
        for (position, (node, path)) in shape.0.iter().zip(&tracer.paths).enumerate() {
            if !matches!(node.kind, Kind::Struct(_)) {
                continue;
            }
            let path: Vec<usize> = path.iter().map(|step| step.position).collect();
            for (field, part) in node.parts.iter().enumerate() {
                let default = match omit::<T>(&shape, &path, field) {
                    Omission::Unknown => continue,
                    Omission::Refused => None,
                    // A default that is random cannot be kept in a file.
                    Omission::Filled(bytes) => {
                        let is_constant = omit::<T>(&shape, &path, field) == Omission::Filled(bytes.clone());
                        is_constant.then_some(bytes)
                    }
                };
                let usual = if shape.0[*part].kind == Kind::Option { Some(vec![0]) } else { None };
                if default != usual {
                    form.defaults.insert((position, field), default);
                }
            }
        }
        Ok(form)
    }
}
