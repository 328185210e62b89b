//! Defines each carrier profile as a set of ordinary trunk settings.

use crate::v1::{CarrierProfile, FromUser, Trunk, TrunkNumberFormat};

impl CarrierProfile {
    fn settings(self) -> Trunk {
        let international = Trunk {
            numbers: TrunkNumberFormat::International.into(),
            assert_identity: true,
            diversion: true,
            ..Trunk::default()
        };
        match self {
            Self::Unspecified => Trunk::default(),
            Self::Twilio => international,
            Self::Telnyx => Trunk { account_header: "X-Telnyx-Username".into(), ..international },
            Self::Sipgate => Trunk {
                numbers: TrunkNumberFormat::InternationalDigits.into(),
                inbound_e164: true,
                from_user: FromUser::Account.into(),
                preferred_identity: true,
                diversion: true,
                domain: "sipconnect.sipgate.de".into(),
                ..Trunk::default()
            },
        }
    }
}

impl Trunk {
    /// Returns the trunk with the settings of its profile in the fields that it leaves unset.
    #[must_use]
    pub fn with_profile(&self) -> Self {
        fn own_or<T: Clone + Default + PartialEq>(own: &T, preset: T) -> T {
            if *own == T::default() { preset } else { own.clone() }
        }

        let preset = self.profile().settings();
        Self {
            numbers: own_or(&self.numbers, preset.numbers),
            inbound_e164: own_or(&self.inbound_e164, preset.inbound_e164),
            from_user: own_or(&self.from_user, preset.from_user),
            assert_identity: own_or(&self.assert_identity, preset.assert_identity),
            preferred_identity: own_or(&self.preferred_identity, preset.preferred_identity),
            diversion: own_or(&self.diversion, preset.diversion),
            account_header: own_or(&self.account_header, preset.account_header),
            domain: own_or(&self.domain, preset.domain),
            ..self.clone()
        }
    }
}
