//! Runs the library's interpreter on [`Facts`], which it reads only where an expression asks.

use std::fmt;
use std::sync::{Arc, LazyLock};

use cel::{
    Context, Env, ExecutionError, IdedExpr,
    common::{
        traits::{Container, Indexer},
        types::{CelBool, CelDouble, CelInt, CelString, Type},
        value::{CowVal, Val},
    },
    context::VariableResolver,
};
use core_types::v1::{Table, TableRow};

use crate::facts::{
    MESSAGE_FIELDS, QUEUE_FIELDS, SCHEDULE_FIELDS, TIME_FIELDS, call_field, read_field,
};
use crate::{Error, Facts, LocalTime, MessageFacts, QueueFacts, ScheduleFacts, Value};

static OBJECT_TYPE: Type = Type::new_unspecified_type("object");

static ENVIRONMENT: LazyLock<Arc<Env>> = LazyLock::new(|| {
    let mut environment = Env::stdlib();
    cel::extensions::strings(&mut environment).expect("the library's functions do not conflict");
    Arc::new(environment)
});

/// Something with named members. It has no iterator, so no result can depend on their order.
#[derive(Clone, Copy)]
enum Object<'a> {
    /// The top-level names.
    Root(&'a dyn Facts),
    Variables(&'a dyn Facts),
    Tables(&'a dyn Facts),
    Queues(&'a dyn Facts),
    Schedules(&'a dyn Facts),
    Switches(&'a dyn Facts),
    Message(&'a MessageFacts),
    Form(&'a MessageFacts),
    Table(&'a Table),
    Row(&'a Table, &'a TableRow),
    Queue(QueueFacts),
    Schedule(ScheduleFacts),
    Now(LocalTime),
}

pub(crate) fn evaluate(tree: &IdedExpr, facts: &dyn Facts) -> Result<Value, Error> {
    let root = Object::Root(facts);
    let mut context = Context::with_env(Arc::clone(&ENVIRONMENT));
    context.set_variable_resolver(&root);

    match cel::Value::resolve(tree, &context).map_err(describe)? {
        cel::Value::Bool(value) => Ok(Value::Boolean(value)),
        cel::Value::Int(value) => Ok(Value::Integer(value)),
        cel::Value::Float(value) if value.is_finite() => Ok(Value::Decimal(value)),
        cel::Value::String(value) => Ok(Value::Text(Arc::unwrap_or_clone(value))),
        _ => Err(Error::new("the result is not a finite number")),
    }
}

/// Replaces the library's message, which quotes the call's data.
fn describe(error: ExecutionError) -> Error {
    Error::new(match error {
        ExecutionError::NoSuchKey(reason) => Arc::unwrap_or_clone(reason),
        ExecutionError::UndeclaredReference(name)
            if ["message", "form"].contains(&name.as_str()) =>
        {
            format!("{name} is known only in the flow of an inbox")
        }
        ExecutionError::UndeclaredReference(name) => format!("there is no call to read {name} of"),
        ExecutionError::FunctionError { function, .. } => {
            format!("{function}() cannot be applied to the value")
        }
        ExecutionError::DivisionByZero(_) | ExecutionError::RemainderByZero(_) => {
            "a number is divided by zero".to_owned()
        }
        ExecutionError::Overflow(..) => "an integer is too large".to_owned(),
        ExecutionError::IndexOutOfBounds(_) => "a list has no item at the index".to_owned(),
        _ => "a value has the wrong type".to_owned(),
    })
}

impl<'a> Object<'a> {
    fn member(self, name: &str) -> Option<Box<dyn Val + 'a>> {
        let object = match self {
            Self::Root(facts) => match name {
                "vars" => Self::Variables(facts),
                "tables" => Self::Tables(facts),
                "queues" => Self::Queues(facts),
                "schedules" => Self::Schedules(facts),
                "switches" => Self::Switches(facts),
                "message" => Self::Message(facts.message()?),
                "form" => Self::Form(facts.message()?),
                "now" => Self::Now(facts.now()),
                _ => return facts.call(call_field(name)?).map(to_cel),
            },
            Self::Tables(facts) => Self::Table(facts.table(name)?),
            Self::Queues(facts) => Self::Queue(facts.queue(name)?),
            Self::Schedules(facts) => Self::Schedule(facts.schedule(name)?),
            Self::Table(table) => {
                let index = table.rows.binary_search_by(|row| row.key.as_str().cmp(name)).ok()?;
                Self::Row(table, &table.rows[index])
            }

            Self::Variables(facts) => {
                return Some(Box::new(CelString::from(facts.variable(name)?)));
            }
            Self::Row(table, row) => {
                let mut cells = table.columns.iter().zip(&row.cells);
                let (column, cell) = cells.find(|(column, _)| column.name == name)?;
                return Value::of_cell(cell, column.r#type()).map(to_cel);
            }
            Self::Switches(facts) => return facts.switch(name).map(Value::Boolean).map(to_cel),
            Self::Message(message) => return read_field(MESSAGE_FIELDS, message, name).map(to_cel),
            Self::Form(message) => {
                let (_, answer) = message.form.iter().find(|(question, _)| question == name)?;
                return Some(Box::new(CelString::from(answer.as_str())));
            }
            Self::Queue(queue) => return read_field(QUEUE_FIELDS, &queue, name).map(to_cel),
            Self::Schedule(state) => return read_field(SCHEDULE_FIELDS, &state, name).map(to_cel),
            Self::Now(time) => return read_field(TIME_FIELDS, &time, name).map(to_cel),
        };
        Some(Box::new(object))
    }

    /// Says what is missing. A key or a queue's name may be computed from the call's data, and is left out.
    fn missing(self, name: &str) -> String {
        match self {
            Self::Variables(_) => format!("the variable {name} is not set"),
            Self::Tables(_) => format!("the table {name} does not exist"),
            Self::Schedules(_) => format!("the schedule {name} does not exist"),
            Self::Switches(_) => format!("the switch {name} does not exist"),
            Self::Form(_) => format!("the form has no answer to {name}"),
            Self::Queues(_) => "no queue has the name".to_owned(),
            Self::Table(table) => format!("the table {} has no row with the key", table.name),
            Self::Row(table, _) => format!("the row of the table {} has no {name}", table.name),
            Self::Root(_)
            | Self::Message(_)
            | Self::Queue(_)
            | Self::Schedule(_)
            | Self::Now(_) => {
                format!("{name} is unknown")
            }
        }
    }
}

fn to_cel<'a>(value: Value) -> Box<dyn Val + 'a> {
    match value {
        Value::Boolean(value) => Box::new(CelBool::from(value)),
        Value::Integer(value) => Box::new(CelInt::from(value)),
        Value::Decimal(value) => Box::new(CelDouble::from(value)),
        Value::Text(value) => Box::new(CelString::from(value)),
    }
}

/// A key is text, unless a column has changed its type under a call that runs an earlier flow.
fn key_text(key: &dyn Val) -> Result<&str, ExecutionError> {
    let text = key.downcast_ref::<CelString<'_>>().map(CelString::inner);
    text.ok_or_else(|| ExecutionError::no_such_overload("_[_]", Vec::new()))
}

impl VariableResolver for Object<'_> {
    fn resolve<'b>(&'b self, name: &str) -> Option<CowVal<'b, 'b>> {
        self.member(name).map(CowVal::Owned)
    }
}

impl Indexer for Object<'_> {
    fn get<'b, 'v>(&'b self, key: &dyn Val) -> Result<CowVal<'b, 'v>, ExecutionError>
    where
        Self: 'v,
    {
        let name = key_text(key)?;
        match self.member(name) {
            Some(member) => Ok(CowVal::Owned(member)),
            None => Err(ExecutionError::NoSuchKey(Arc::new(self.missing(name)))),
        }
    }

    fn steal<'v>(self: Box<Self>, key: &dyn Val) -> Result<Box<dyn Val + 'v>, ExecutionError>
    where
        Self: 'v,
    {
        self.get(key).map(CowVal::into_owned)
    }
}

impl Container for Object<'_> {
    fn contains(&self, key: &dyn Val) -> Result<bool, ExecutionError> {
        Ok(self.member(key_text(key)?).is_some())
    }
}

impl Val for Object<'_> {
    fn get_type(&self) -> &Type {
        &OBJECT_TYPE
    }

    fn cel_type() -> &'static Type {
        &OBJECT_TYPE
    }

    fn as_container(&self) -> Option<&dyn Container> {
        Some(self)
    }

    fn as_indexer<'b, 'v>(&'b self) -> Option<&'b (dyn Indexer + 'v)>
    where
        Self: 'v,
    {
        Some(self)
    }

    fn clone_as_boxed<'v>(&self) -> Box<dyn Val + 'v>
    where
        Self: 'v,
    {
        Box::new(*self)
    }
}

impl fmt::Debug for Object<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Object")
    }
}
