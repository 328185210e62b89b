//! Tracks the trunks' registrations with carriers and the registrar that each one uses. The SIP
//! endpoint handles the refreshes.

use std::{collections::BTreeMap, sync::Arc};

use sip::{ClientCredentials, OutboundRegistrationParams, RegistrarDetails, TransportFlow};

use crate::trunk_config::{TrunkConfig, TrunkRegistrationConfig};

/// The outbound registrations of all trunks, by ID.
#[derive(Debug, Default)]
pub(super) struct TrunkRegistrations {
    by_id: BTreeMap<u64, TrunkRegistrationState>,
    /// IDs of the registrations that must be removed at their registrar.
    pending_removal: Vec<u64>,
}

#[derive(Debug)]
pub(super) struct TrunkRegistrationState {
    pub(super) trunk: String,
    registration: TrunkRegistrationConfig,
    login: Option<ClientCredentials>,
    /// The address of the current SIP registrar, or `None` until DNS has resolved one of the
    /// trunk's servers.
    pub(super) registrar: Option<TransportFlow>,
    pub(super) registered: bool,
    /// The status of the current registrar's latest response.
    pub(super) last_status: Option<u16>,
    pub(super) details: RegistrarDetails,
}

impl TrunkRegistrationState {
    /// Explains a challenge that was not answered because of its realm. Setup recognises the wording.
    pub(super) fn realm_problem(&self) -> Option<String> {
        let realm = self.details.other_realm.as_ref()?;
        matches!(self.last_status, Some(401 | 407)).then(|| {
            format!("asks for a login in the realm `{realm}`, which the trunk does not have")
        })
    }
}

impl TrunkRegistrations {
    /// Adds and removes registrations to match the configured trunks. If a trunk's registration
    /// settings or credentials have changed, its registration is replaced with a new one.
    pub(super) fn set_trunks(&mut self, trunks: &[Arc<TrunkConfig>], last_id: &mut u64) {
        let wanted: Vec<_> = trunks
            .iter()
            .filter(|trunk| !trunk.hosts.is_empty())
            .filter_map(|trunk| Some((trunk, trunk.registration.as_ref()?)))
            .collect();
        let same = |binding: &TrunkRegistrationState,
                    trunk: &TrunkConfig,
                    registration: &TrunkRegistrationConfig| {
            (binding.trunk.as_str(), &binding.registration, &binding.login)
                == (trunk.name.as_str(), registration, &trunk.login)
        };
        let stays = |binding: &TrunkRegistrationState| {
            wanted.iter().any(|(trunk, registration)| same(binding, trunk, registration))
        };
        let gone: Vec<u64> =
            self.by_id.iter().filter(|(_, known)| !stays(known)).map(|(id, _)| *id).collect();
        gone.into_iter().for_each(|id| self.remove(id));
        for (trunk, registration) in wanted {
            if self.by_id.values().any(|binding| same(binding, trunk, registration)) {
                continue;
            }
            *last_id += 1;
            let binding = TrunkRegistrationState {
                trunk: trunk.name.clone(),
                registration: registration.clone(),
                login: trunk.login.clone(),
                registrar: None,
                registered: false,
                last_status: None,
                details: RegistrarDetails::default(),
            };
            self.by_id.insert(*last_id, binding);
        }
    }

    fn remove(&mut self, id: u64) {
        if self.by_id.remove(&id).is_some_and(|binding| binding.registrar.is_some()) {
            self.pending_removal.push(id);
        }
    }

    /// Marks all registrations for removal.
    pub(super) fn remove_all(&mut self) {
        let all: Vec<u64> = self.by_id.keys().copied().collect();
        all.into_iter().for_each(|id| self.remove(id));
    }

    pub(super) fn take_removals(&mut self) -> impl Iterator<Item = u64> {
        std::mem::take(&mut self.pending_removal).into_iter()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (u64, &TrunkRegistrationState)> {
        self.by_id.iter().map(|(id, binding)| (*id, binding))
    }

    /// Switches a trunk's registration to another SIP registrar and returns the parameters for the
    /// new REGISTER request. Returns `None` if the ID is unknown or already uses that registrar.
    pub(super) fn set_registrar(
        &mut self,
        id: u64,
        registrar: TransportFlow,
    ) -> Option<OutboundRegistrationParams> {
        let binding =
            self.by_id.get_mut(&id).filter(|binding| binding.registrar != Some(registrar))?;
        binding.registrar = Some(registrar);
        binding.registered = false;
        binding.last_status = None;
        let TrunkRegistrationConfig { aor, expires_seconds } = binding.registration.clone();
        Some(OutboundRegistrationParams {
            aor,
            registrar,
            expires_seconds,
            login: binding.login.clone(),
        })
    }

    /// Records the response to a trunk's REGISTER request. After a timeout or a 5xx response,
    /// returns the registrar's address so that the caller can record the failure.
    pub(super) fn on_response(
        &mut self,
        id: u64,
        status: u16,
        expires_seconds: u32,
    ) -> Option<TransportFlow> {
        let binding = self.by_id.get_mut(&id)?;
        binding.registered = (200..300).contains(&status) && expires_seconds > 0;
        binding.last_status = Some(status);
        binding.registrar.filter(|_| matches!(status, 0 | 408 | 500..=599))
    }

    pub(super) fn set_details(&mut self, id: u64, details: RegistrarDetails) {
        if let Some(binding) = self.by_id.get_mut(&id) {
            binding.details = details;
        }
    }

    /// Returns a trunk's registration, if it has one.
    pub(super) fn of(&self, trunk: &str) -> Option<&TrunkRegistrationState> {
        self.by_id.values().find(|binding| binding.trunk == trunk)
    }
}
