//! Writes the address of a site for people to read.

use crate::v1::Site;

impl Site {
    /// Returns the address on one line, such as `233 S Wacker Dr, floor 40, Chicago, IL, 60606, US`.
    #[must_use]
    pub fn address(&self) -> String {
        let street = format!("{} {}", self.house_number, self.street);
        let floor = if self.floor.is_empty() { "" } else { &format!("floor {}", self.floor) };
        let town = [&self.city, &self.state, &self.postal_code, &self.country].map(String::as_str);
        let parts = [street.trim(), floor, &self.room].into_iter().chain(town);
        parts.filter(|part| !part.is_empty()).collect::<Vec<_>>().join(", ")
    }
}
