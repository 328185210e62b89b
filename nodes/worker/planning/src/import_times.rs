//! Reads the times of an import, which may name their time zone: `2027-03-02 09:00[Asia/Manila]`.

use std::collections::{BTreeSet, HashMap, hash_map::Entry};

use crate::{
    calendar::{Calendar, WrittenTime},
    quoted,
};

/// Loads each time zone once.
pub(crate) struct ImportTimes<'a> {
    pub(crate) tenant: &'a Calendar,
    zones: HashMap<String, Calendar>,
    /// True once a local time has had no zone of its own.
    uses_tenant: bool,
}

impl<'a> ImportTimes<'a> {
    pub(crate) fn new(tenant: &'a Calendar) -> Self {
        Self { tenant, zones: HashMap::new(), uses_tenant: false }
    }

    pub(crate) fn parse(&mut self, text: &str) -> Result<WrittenTime, String> {
        let (calendar, local) = self.split(text)?;
        calendar.parse_time(local)
    }

    /// Returns the calendar in which a time is written, and the time without its zone.
    pub(crate) fn split<'t>(&mut self, text: &'t str) -> Result<(&Calendar, &'t str), String> {
        let zoned = text.trim().strip_suffix(']').and_then(|it| it.split_once('['));
        // A time with a UTC offset does not need its zone.
        let is_local = text.trim().parse::<jiff::Timestamp>().is_err();
        let Some((local, zone)) = zoned.filter(|_| is_local) else {
            self.uses_tenant |= is_local;
            return Ok((self.tenant, text));
        };
        let calendar = match self.zones.entry(zone.to_owned()) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(new) => {
                check_zone(zone)?;
                new.insert(Calendar::new(zone, self.tenant.now_ms))
            }
        };
        Ok((calendar, local))
    }

    /// Names the zones in which local times were read.
    pub(crate) fn zone_names(&self) -> String {
        let tenant = (self.uses_tenant || self.zones.is_empty()).then_some(&self.tenant.zone_name);
        let names = BTreeSet::from_iter(self.zones.keys().chain(tenant).cloned());
        crate::some_of(&Vec::from_iter(names), ", ")
    }
}

/// Refuses abbreviations such as `EST` too, because people use them in summer as well.
pub(crate) fn check_zone(name: &str) -> Result<(), String> {
    match (name.contains('/') || name == "UTC") && config::TimeZone::from_name(name).is_some() {
        true => Ok(()),
        false => Err(format!(
            "the time zone {} is unknown; use an IANA name such as Asia/Manila, or ignore its \
             column and choose the file's time zone",
            quoted(name)
        )),
    }
}
